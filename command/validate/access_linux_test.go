package validate

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

func TestUnreadable_asTheOwnerOfTheData(t *testing.T) {
	needtest.Namespaces(t) // as root
	dir := t.TempDir()
	data, open, closed := filepath.Join(dir, "data"), filepath.Join(dir, "open.hcl"), filepath.Join(dir, "closed.hcl")
	if err := errors.Join(os.Chmod(filepath.Dir(dir), 0o755), os.Chmod(dir, 0o755), os.Mkdir(data, 0o700), os.Chown(data, 4711, 4711),
		os.WriteFile(open, nil, 0o640), os.Chown(open, 0, 4711), os.WriteFile(closed, nil, 0o640)); err != nil {
		t.Fatal(err)
	}
	if name, denied := unreadable(data, []string{open, closed, ""}); name != "4711" || !slices.Equal(denied, []string{closed}) {
		t.Errorf("%s cannot read %q", name, denied)
	}
	if _, err := os.ReadFile(closed); err != nil {
		t.Errorf("afterwards: %v", err)
	}
}
