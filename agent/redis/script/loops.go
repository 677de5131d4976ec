package script

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"
)

// repairLoop avoids three faults in how gopher-lua 1.1.2 compiles loops:
//   - The jump back goes astray if the loop begins with a jump, as "if false" is.
//   - In "for k in next, t" the control variable has whatever was in its register.
//   - "break" leaves the upvalues of inner blocks open.
func (r *rewriter) repairLoop(s ast.Stmt, hasClosures bool) ast.Stmt {
	const unused = "(unused)"
	var declaration ast.Stmt = at(s, &ast.LocalAssignStmt{Names: []string{unused}})
	switch s := s.(type) {
	case *ast.NumberForStmt:
	case *ast.WhileStmt:
		s.Condition = at(s, &ast.LogicalOpExpr{Operator: "and", Lhs: identifier(s, opReturn), Rhs: s.Condition})
	case *ast.RepeatStmt:
		s.Stmts = slices.Insert(s.Stmts, 0, declaration)
	case *ast.GenericForStmt:
		s.Stmts = slices.Insert(s.Stmts, 0, declaration)
		s.Exprs = []ast.Expr{at(s, &ast.FuncCallExpr{Func: identifier(s, opReturn), Args: s.Exprs})}
	default:
		return s
	}
	if !hasClosures {
		return s
	}
	// The end of a block with a captured variable closes all upvalues above it.
	r.functions++
	capture := at(s, &ast.FunctionExpr{ParList: &ast.ParList{}, Stmts: []ast.Stmt{at(s, &ast.ReturnStmt{Exprs: []ast.Expr{identifier(s, unused)}})}})
	return at(s, &ast.DoBlockStmt{Stmts: []ast.Stmt{declaration, assign(s, identifier(s, unused), capture), s}})
}
