// Package doctor is `rondel doctor`: it shows an agent's diagnosis, or checks the machine itself if
// no agent responds.
package doctor
