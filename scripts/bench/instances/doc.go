// Command instances makes one of three instances of gunicorn or php-fpm sick, and measures how long its users suffer
// behind Rondel with its default check, and behind HAProxy with an HTTP check. It needs root for network namespaces.
package main
