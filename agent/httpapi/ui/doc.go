// Package ui is the web page that every agent shows at /ui/: its files, embedded in the
// program. The page gets all data from the HTTP API, in the browser.
//
// Its code is in page/, as the browser runs it: there is no build step. page/vendor has
// Preact with htm, which update what has changed, and uPlot, which draws charts.
package ui
