// Command move times `rondel session import` and `export` with a million keys, three agents and a real
// Redis on this machine, and measures the command's memory.
package main
