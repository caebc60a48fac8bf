<project>
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>example</groupId><artifactId>base</artifactId><version>1</version><relativePath/></parent>
  <artifactId>store</artifactId>
</project>
