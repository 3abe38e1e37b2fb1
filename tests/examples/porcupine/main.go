// Checks histories of `deno task simulate --export porcupine`: go run . FILE…
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"strconv"

	"github.com/anishathalye/porcupine"
)

type operation struct {
	Client                int
	Op, Key               string
	Value, Expect, Output *string
	Call                  int64
	Return                *int64
	Ok                    *bool
}

// The state is that of one key: its value, nil where there is none.
var model = porcupine.Model{
	Partition: func(history []porcupine.Operation) (keys [][]porcupine.Operation) {
		at := map[string]int{}
		for _, one := range history {
			key := one.Input.(operation).Key
			if _, known := at[key]; !known {
				at[key] = len(keys)
				keys = append(keys, nil)
			}
			keys[at[key]] = append(keys[at[key]], one)
		}
		return keys
	},
	Init: func() any { return (*string)(nil) },
	Step: func(state, input, _ any) (bool, any) {
		found, asked := state.(*string), input.(operation)
		told := func(output string) bool { // an unknown outcome matches any output
			return asked.Ok == nil || asked.Output != nil && *asked.Output == output
		}
		switch asked.Op {
		case "get":
			return asked.Ok == nil || same(asked.Output, found), found
		case "put":
			return true, asked.Value
		case "append":
			after := *asked.Value
			if found != nil {
				after = *found + after
			}
			return told(strconv.Itoa(len(after))), &after
		case "cas":
			if !same(found, asked.Expect) {
				return told("0"), found
			}
			return told("1"), asked.Value
		case "delete":
			if found == nil {
				return told("0"), found
			}
			return told("1"), (*string)(nil)
		}
		panic("unknown operation: " + asked.Op)
	},
	Equal: func(a, b any) bool { return same(a.(*string), b.(*string)) },
}

func same(a, b *string) bool {
	return a == b || a != nil && b != nil && *a == *b
}

func main() {
	for _, name := range os.Args[1:] {
		fmt.Println(name, porcupine.CheckOperations(model, read(name)))
	}
}

func read(name string) (history []porcupine.Operation) {
	file, err := os.Open(name)
	if err != nil {
		panic(err)
	}
	for lines := bufio.NewScanner(file); lines.Scan(); {
		var one operation
		if err := json.Unmarshal(lines.Bytes(), &one); err != nil {
			panic(err)
		}
		if one.Ok != nil && !*one.Ok {
			continue // it had no effect
		}
		end := int64(math.MaxInt64) // it may happen at any time, or never
		if one.Return != nil {
			end = *one.Return
		}
		history = append(history, porcupine.Operation{ClientId: one.Client, Input: one, Call: one.Call, Return: end})
	}
	return history
}
