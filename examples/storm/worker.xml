<configuration>
  <appenders>
    <File name="file" fileName="${sys:storm.home}/worker.log"><PatternLayout pattern="%d %p %c{1} %m%n"/></File>
  </appenders>
  <loggers>
    <root level="info"><appender-ref ref="file"/></root>
  </loggers>
</configuration>
