package format1

import (
	"encoding/json"
	"os"

	"github.com/rondel-project/rondel/agent/internal/wholefile"
)

// convertServices converts the file of registered services. A check's Status is called Healthy
// in format 2, and an instance without checks needs an empty list, or it gets the default check.
func convertServices(from, to string) error {
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	var doc map[string]any
	if err := json.Unmarshal(text, &doc); err != nil {
		return err
	}
	for _, service := range objects(doc["Services"]) {
		if service["Checks"] == nil {
			service["Checks"] = []any{}
		}
		for _, check := range objects(service["Checks"]) {
			if status, ok := check["Status"]; ok {
				check["Healthy"] = status
				delete(check, "Status")
			}
		}
	}
	if text, err = json.MarshalIndent(doc, "", "  "); err != nil {
		return err
	}
	return wholefile.Write(to, append(text, '\n'))
}

// objects returns the objects of a JSON array. The catalog reports values of other types.
func objects(array any) (out []map[string]any) {
	list, _ := array.([]any)
	for _, value := range list {
		if object, ok := value.(map[string]any); ok {
			out = append(out, object)
		}
	}
	return out
}
