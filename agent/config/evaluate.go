package config

import (
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// A few nested for-expressions compute for ever, and so does writing 1e99999999 with all its digits.
// So each value that an expression makes is checked, and counts against a budget of its file.
const (
	maxComputed = 32 << 20 // bytes of all values of a file, with those on the way to them
	stepCost    = 64       // what an evaluation counts for
	itemCost    = 8        // a text, list or object, besides its content
	numberCost  = 256      // a number: writing it takes long
	maxExponent = 333      // of two; about 1e100
)

var (
	errComputed = fmt.Errorf("makes the values of the file larger than %dMiB, with the steps that compute them", maxComputed>>20)
	errNumber   = errors.New("has a number outside the range from 1e-100 to 1e100")
)

// meter evaluates the expressions of one file. Its methods panic with one of the errors above,
// since an expression continues after an error in one of its parts.
type meter struct{ spent int }

// evaluate returns the value of an expression, unless it exceeds a limit.
func (m *meter) evaluate(expr hcl.Expression) (value cty.Value, diags hcl.Diagnostics, err error) {
	defer func() {
		if r := recover(); r == errComputed || r == errNumber { //nolint:errorlint // they are never wrapped
			err = r.(error)
		} else if r != nil { // its text may have a secret
			err = errors.New("cannot be computed")
		}
	}()
	if node, ok := expr.(hclsyntax.Node); ok { // JSON has only literals
		_ = hclsyntax.VisitAll(node, m.instrument) // it returns no diagnostics
	}
	value, diags = expr.Value(nil)
	m.count(value)
	return value, diags, nil
}

// instrument puts the meter between an expression and the parts that it computes with.
func (m *meter) instrument(node hclsyntax.Node) hcl.Diagnostics {
	wrap := func(use usage, parts ...*hclsyntax.Expression) {
		for _, part := range parts {
			if *part != nil {
				*part = &metered{hclsyntax.ParenthesesExpr{Expression: *part, SrcRange: (*part).Range()}, m, use}
			}
		}
	}
	switch e := node.(type) {
	case *hclsyntax.ForExpr:
		wrap(asValue, &e.CollExpr, &e.KeyExpr, &e.ValExpr, &e.CondExpr)
	case *hclsyntax.SplatExpr:
		wrap(asValue, &e.Source, &e.Each)
	case *hclsyntax.ConditionalExpr:
		wrap(asBranch, &e.TrueResult, &e.FalseResult)
	case *hclsyntax.BinaryOpExpr:
		wrap(asNumber, &e.LHS, &e.RHS)
	case *hclsyntax.UnaryOpExpr:
		wrap(asNumber, &e.Val)
	case *hclsyntax.IndexExpr:
		wrap(asNumber, &e.Key)
	case *hclsyntax.RelativeTraversalExpr:
		m.checkKeys(e.Traversal)
	case *hclsyntax.ScopeTraversalExpr:
		m.checkKeys(e.Traversal)
	case *hclsyntax.ObjectConsExpr:
		for i := range e.Items {
			wrap(asValue, &e.Items[i].KeyExpr)
		}
	case *hclsyntax.TemplateExpr:
		for i := range e.Parts {
			if !e.IsStringLiteral() || isNumber(e.Parts[i]) {
				wrap(asValue, &e.Parts[i])
			}
		}
	}
	return nil
}

func isNumber(e hclsyntax.Expression) bool {
	literal, ok := e.(*hclsyntax.LiteralValueExpr)
	return ok && literal.Val.Type() == cty.Number
}

// usage is what an expression does with one of its parts.
type usage uint8

const (
	asValue  usage = iota
	asNumber       // it converts a text
	asBranch       // it compares the type of each item with those of all others
)

// metered is a part whose values are checked. As parentheses it lets VisitAll reach that part.
type metered struct {
	hclsyntax.ParenthesesExpr
	m   *meter
	use usage
}

// Value implements hcl.Expression.
func (e *metered) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	e.m.spend(stepCost + e.SrcRange.End.Byte - e.SrcRange.Start.Byte)
	value, diags := e.Expression.Value(ctx)
	e.m.spend(stepCost * len(diags))
	items := e.m.count(value)
	switch e.use {
	case asNumber:
		e.m.checkText(value)
	case asBranch:
		e.m.spend(min(items, 1<<15) * min(items, 1<<15))
	}
	return value, diags
}

func (m *meter) spend(bytes int) {
	if m.spent += bytes; m.spent > maxComputed {
		panic(errComputed)
	}
}

// count checks a value and spends its size. It returns of how many values it consists.
func (m *meter) count(value cty.Value) (items int) {
	m.spend(itemCost)
	switch {
	case value.IsNull() || !value.IsKnown():
	case value.Type() == cty.String:
		m.spend(len(value.AsString()))
	case value.Type() == cty.Number:
		m.spend(numberCost)
		if n := value.AsBigFloat(); n.IsInf() || n.MantExp(nil) > maxExponent || n.MantExp(nil) < -maxExponent {
			panic(errNumber)
		}
	case value.CanIterateElements():
		for key, item := range value.Elements() {
			if key.Type() == cty.String {
				m.spend(len(key.AsString()))
			}
			items += m.count(item)
		}
	}
	return items + 1
}

// checkText checks the number that a text would be converted to.
func (m *meter) checkText(value cty.Value) {
	if value.IsNull() || !value.IsKnown() || value.Type() != cty.String {
		return
	}
	text := value.AsString()
	if len(text)-len(strings.TrimLeft(text, "+-.0123456789")) > maxWord {
		panic(errNumber)
	}
	if n, err := cty.ParseNumberVal(text); err == nil {
		m.count(n)
	}
}

// checkKeys checks indexes that are literals.
func (m *meter) checkKeys(steps hcl.Traversal) {
	for _, step := range steps {
		if index, ok := step.(hcl.TraverseIndex); ok {
			m.count(index.Key)
			m.checkText(index.Key)
		}
	}
}
