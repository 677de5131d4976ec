// Package site reads a configuration of nginx: its blocks with what they inherit, listeners, upstreams and maps.
// It answers the questions that need no request.
//
// A Site does not change once requests are followed. What they show goes into request.Findings.
package site
