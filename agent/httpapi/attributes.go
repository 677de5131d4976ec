package httpapi

import (
	"bytes"
	"mime"

	"github.com/rondel-project/rondel/agent/httpapi/jsontext"
	"github.com/rondel-project/rondel/agent/store/session"
)

// attributeRequest is request for an operation on the attribute that the path names.
func (p *parameters) attributeRequest(kind session.Kind, body ...[]byte) (*session.Request, error) {
	if err := checkName("attribute name", p.names[1]); err != nil {
		return nil, err
	}
	req, err := p.request(kind, body...)
	if err == nil {
		req.Name = p.names[1]
	}
	return req, err
}

func attributeGet(p *parameters) (*session.Request, error) {
	return p.attributeRequest(session.GetAttr)
}

func attributeDelete(p *parameters) (*session.Request, error) {
	return p.attributeRequest(session.DelAttr)
}

func attributePut(p *parameters) (*session.Request, error) {
	contentType := binaryType
	if len(p.contentType) > 0 && p.contentType[0] != "" {
		contentType = p.contentType[0]
	}
	if err := checkContentType(contentType); err != nil {
		return nil, err
	}
	req, err := p.attributeRequest(session.SetAttr, p.body, []byte(contentType))
	if err != nil {
		return nil, err
	}
	attr := session.Attr{Name: req.Name, Value: p.body, Type: contentType}
	if isJSON(contentType) {
		if attr.Value, err = jsontext.Check(p.body); err != nil {
			return nil, err
		}
		attr.Type = ""
	}
	attr.Value = bytes.Clone(attr.Value)
	req.Attrs = []session.Attr{attr}
	return req, nil
}

func attributeIncr(p *parameters) (*session.Request, error) {
	text, err := p.json()
	if err != nil {
		return nil, err
	}
	req, err := p.attributeRequest(session.Incr, text)
	if err != nil {
		return nil, err
	}
	req.Value = []byte("1")
	if text != nil {
		err = jsontext.ReadObject(text, "incr", jsontext.Field{Name: "By", Into: func(b []byte) error {
			if !jsontext.IsNumber(b) {
				return badRequest("want a number")
			}
			req.Value = bytes.Clone(b)
			return nil
		}})
	}
	return req, err
}

func attributeAppend(p *parameters) (*session.Request, error) {
	text, err := p.json()
	if err != nil {
		return nil, err
	}
	req, err := p.attributeRequest(session.Append, text)
	if err != nil {
		return nil, err
	}
	if text != nil {
		err = jsontext.ReadObject(text, "append", jsontext.Field{Name: "Value", Into: func(b []byte) error {
			req.Value = bytes.Clone(b)
			return jsontext.CheckElement(b)
		}})
	}
	if err == nil && req.Value == nil {
		err = badRequest(`want {"Value": VALUE}`)
	}
	return req, err
}

// checkContentType refuses a type that could not be sent in a header again.
func checkContentType(s string) error {
	if len(s) > 256 {
		return badRequest("the content type is longer than 256 characters")
	}
	for i := range len(s) {
		if s[i] < 0x20 || s[i] > 0x7e {
			return badRequest("the content type has characters that a header cannot have")
		}
	}
	return nil
}

// isJSON reports whether a value is stored as JSON. Other types with JSON syntax are
// stored as bytes, so that they keep their type.
func isJSON(contentType string) bool {
	t, _, err := mime.ParseMediaType(contentType)
	return err == nil && t == "application/json"
}
