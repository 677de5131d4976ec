package script

import (
	"slices"
	"strconv"
	"strings"

	"github.com/yuin/gopher-lua/ast"
)

// rewriter replaces the operations of a syntax tree that allocate, or differ from Lua's, by calls of the operators.
type rewriter struct {
	depth     int
	tooDeep   bool
	functions int
	namedArg  int  // how often the name "arg" was seen
	dots      bool // the present function uses "..."
}

// at gives a new node the line of another.
func at[N ast.PositionHolder](from ast.PositionHolder, node N) N {
	node.SetLine(from.Line())
	node.SetLastLine(from.LastLine())
	return node
}

func identifier(from ast.PositionHolder, name string) ast.Expr {
	return at(from, &ast.IdentExpr{Value: name})
}

func operate(from ast.PositionHolder, operator string, args ...ast.Expr) *ast.FuncCallExpr {
	return at(from, &ast.FuncCallExpr{Func: identifier(from, operator), Args: args, AdjustRet: true})
}

// single cuts an expression to one value, as parentheses do.
func single(e ast.Expr) ast.Expr {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		e.AdjustRet = true
	case *ast.Comma3Expr:
		e.AdjustRet = true
	}
	return e
}

func (r *rewriter) enter() bool {
	r.depth++
	r.tooDeep = r.tooDeep || r.depth > maxNesting
	return !r.tooDeep
}

func (r *rewriter) leave() { r.depth-- }

func (r *rewriter) block(list []ast.Stmt) (out []ast.Stmt) {
	defer r.leave()
	if !r.enter() {
		return list
	}
	for _, s := range list {
		// "local function f" declares f before its body. Of all local statements, the parser gives
		// only this one a last line.
		if local, ok := s.(*ast.LocalAssignStmt); ok && s.LastLine() > 0 {
			out = append(out, at(s, &ast.LocalAssignStmt{Names: local.Names}))
			s = at(s, &ast.AssignStmt{Lhs: []ast.Expr{identifier(s, local.Names[0])}, Rhs: local.Exprs})
		}
		before := r.functions
		s = r.statement(s)
		out = append(out, r.repairLoop(s, r.functions > before))
	}
	return out
}

func (r *rewriter) statement(s ast.Stmt) ast.Stmt {
	switch s := s.(type) {
	case *ast.AssignStmt:
		return assignAll(s, r.targets(s.Lhs...), r.list(s.Rhs))
	case *ast.FuncDefStmt:
		target := s.Name.Func
		if target == nil {
			target = at(s, &ast.AttrGetExpr{Object: s.Name.Receiver, Key: at(s, &ast.StringExpr{Value: s.Name.Method})})
			s.Func.ParList.Names = slices.Insert(s.Func.ParList.Names, 0, "self")
		}
		return assignAll(s, r.targets(target), r.list([]ast.Expr{s.Func}))
	case *ast.LocalAssignStmt:
		r.list(s.Exprs)
	case *ast.FuncCallStmt:
		r.each(&s.Expr)
	case *ast.DoBlockStmt:
		s.Stmts = r.block(s.Stmts)
	case *ast.WhileStmt:
		s.Condition, s.Stmts = r.expression(s.Condition), r.block(s.Stmts)
	case *ast.RepeatStmt:
		s.Condition, s.Stmts = r.expression(s.Condition), r.block(s.Stmts)
	case *ast.IfStmt:
		s.Condition, s.Then, s.Else = r.expression(s.Condition), r.block(s.Then), r.block(s.Else)
	case *ast.NumberForStmt:
		for _, e := range []*ast.Expr{&s.Init, &s.Limit, &s.Step} {
			if *e != nil {
				*e = operate(s, opNumber, r.expression(*e))
			}
		}
		s.Stmts = r.block(s.Stmts)
	case *ast.GenericForStmt:
		s.Exprs, s.Stmts = r.list(s.Exprs), r.block(s.Stmts)
	case *ast.ReturnStmt:
		if len(r.list(s.Exprs)) != 1 {
			break
		}
		if call, ok := s.Exprs[0].(*ast.FuncCallExpr); ok && !call.AdjustRet {
			s.Exprs[0] = at(s, &ast.FuncCallExpr{Func: identifier(s, opReturn), Args: []ast.Expr{call}})
		}
	}
	return s
}

func assign(s ast.Stmt, target, value ast.Expr) ast.Stmt {
	if field, ok := target.(*ast.AttrGetExpr); ok {
		return at(s, &ast.FuncCallStmt{Expr: operate(s, opSet, field.Object, field.Key, single(value))})
	}
	return at(s, &ast.AssignStmt{Lhs: []ast.Expr{target}, Rhs: []ast.Expr{value}})
}

// assignAll evaluates all expressions into temporary variables before it assigns any. That also
// keeps gopher-lua from evaluating "a = f(a)" in the register of a, which it does for a last parameter.
func assignAll(s ast.Stmt, targets, values []ast.Expr) ast.Stmt {
	if _, isField := targets[0].(*ast.AttrGetExpr); isField && len(targets) == 1 && len(values) == 1 {
		return assign(s, targets[0], values[0])
	}
	locals := at(s, &ast.LocalAssignStmt{})
	temporary := func() ast.Expr {
		name := "(" + strconv.Itoa(len(locals.Names)) + ")"
		locals.Names = append(locals.Names, name)
		return identifier(s, name)
	}
	for _, target := range targets {
		if field, ok := target.(*ast.AttrGetExpr); ok {
			locals.Exprs = append(locals.Exprs, field.Object, field.Key)
			field.Object, field.Key = temporary(), temporary()
		}
	}
	locals.Exprs = append(locals.Exprs, values...)
	steps := []ast.Stmt{locals}
	for _, target := range targets {
		steps = append(steps, assign(s, target, temporary()))
	}
	slices.Reverse(steps[1:])
	return at(s, &ast.DoBlockStmt{Stmts: steps})
}

func (r *rewriter) list(list []ast.Expr) []ast.Expr {
	for i := range list {
		r.each(&list[i])
	}
	return list
}

func (r *rewriter) each(places ...*ast.Expr) {
	for _, e := range places {
		*e = r.expression(*e)
	}
}

func (r *rewriter) expression(e ast.Expr) ast.Expr {
	defer r.leave()
	if !r.enter() {
		return e
	}
	switch e := e.(type) {
	case *ast.NumberExpr:
		if strings.Trim(e.Value, "0123456789") == "" {
			e.Value += ".0" // gopher-lua reads 010 as octal
		}
	case *ast.AttrGetExpr:
		_, isName := e.Key.(*ast.StringExpr)
		if r.each(&e.Object, &e.Key); !isName {
			return operate(e, opGet, e.Object, single(e.Key))
		}
	case *ast.IdentExpr:
		if e.Value == "arg" {
			r.namedArg++
		}
	case *ast.Comma3Expr:
		r.dots = true
	case *ast.FuncCallExpr:
		r.each(&e.Func, &e.Receiver)
		r.list(e.Args)
	case *ast.LogicalOpExpr:
		r.each(&e.Lhs, &e.Rhs)
	case *ast.RelationalOpExpr:
		r.each(&e.Lhs, &e.Rhs)
	case *ast.ArithmeticOpExpr:
		if r.each(&e.Lhs, &e.Rhs); e.Operator == "%" {
			return operate(e, opModulo, e.Lhs, single(e.Rhs))
		}
	case *ast.UnaryMinusOpExpr:
		r.each(&e.Expr)
	case *ast.UnaryNotOpExpr:
		r.each(&e.Expr)
	case *ast.UnaryLenOpExpr:
		r.each(&e.Expr)
	case *ast.StringConcatOpExpr:
		var parts []ast.Expr
		var last ast.Expr
		for next, ok := e, true; ok; next, ok = last.(*ast.StringConcatOpExpr) {
			parts, last = append(parts, next.Lhs), next.Rhs
		}
		return operate(e, opConcat, r.list(append(parts, single(last)))...)
	case *ast.TableExpr:
		return r.table(e)
	case *ast.FunctionExpr:
		return r.function(e)
	}
	return e
}

// function rewrites the body of a function.
func (r *rewriter) function(e *ast.FunctionExpr) ast.Expr {
	r.functions++
	namedArg, dots := r.namedArg, r.dots
	r.dots = false
	e.Stmts = r.block(e.Stmts)
	// As in Lua 5.0, "arg" has the further arguments of a function that does not use "...".
	if e.ParList.HasVargs && r.namedArg > namedArg {
		arg := at(e, &ast.LocalAssignStmt{Names: []string{"arg"}})
		if !r.dots {
			arg.Exprs = []ast.Expr{operate(e, opArg, at(e, &ast.Comma3Expr{}))}
		}
		e.Stmts = slices.Insert(e.Stmts, 0, ast.Stmt(arg))
	}
	r.dots = dots
	return operate(e, opClosure, e)
}

// targets rewrites the left side of an assignment.
func (r *rewriter) targets(list ...ast.Expr) []ast.Expr {
	for _, e := range list {
		if field, ok := e.(*ast.AttrGetExpr); ok {
			r.each(&field.Object, &field.Key)
		} else {
			r.expression(e)
		}
	}
	return list
}
