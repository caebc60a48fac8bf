package main

func main() { println("=== RUN   NoTest") }
