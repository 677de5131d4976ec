// Package tmpl has templates: texts in which marks such as "${path}" stand for the parts of a request.
package tmpl
