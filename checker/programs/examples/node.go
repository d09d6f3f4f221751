// Causal broadcast by vector clocks. Check it with: go build node.go && precede check --program ./node
package main

import (
	"encoding/json"
	"os"
)

type Body struct {
	Sender int
	Clock  []int
	Text   string
}

var me, clock, waiting = 0, []int{}, []Body{}

// Is this the next message of its sender, and is everything delivered that the sender had seen?
func ready(body Body) bool {
	for k, t := range body.Clock {
		if k != body.Sender && t > clock[k] {
			return false
		}
	}
	return body.Clock[body.Sender] == clock[body.Sender]+1
}

// The position of the first waiting message that is ready, or -1.
func findReady() int {
	for i, body := range waiting {
		if ready(body) {
			return i
		}
	}
	return -1
}

func main() {
	for in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); ; {
		var event struct {
			Type, Message string
			Me, Processes int
			To            []int
			Body          Body
		}
		if in.Decode(&event) != nil {
			return
		}
		var packets, delivered []any
		switch event.Type {
		case "init":
			me, clock, waiting = event.Me-1, make([]int, event.Processes), nil
		case "send":
			clock[me] += 1
			for _, to := range event.To {
				if to != me+1 {
					packets = append(packets, map[string]any{"to": to, "body": Body{me, clock, event.Message}})
				}
			}
			delivered = append(delivered, event.Message)
		case "receive":
			waiting = append(waiting, event.Body)
			for i := findReady(); i >= 0; i = findReady() {
				clock[waiting[i].Sender] += 1
				delivered = append(delivered, waiting[i].Text)
				waiting = append(waiting[:i], waiting[i+1:]...)
			}
		}
		out.Encode(map[string]any{"packets": packets, "delivered": delivered})
	}
}
