// This program checks a saved history (soak_history.py) for linearizability with Porcupine. It is a
// second opinion on history.py, and shares no code with it.
//
//	go run . HISTORY.jsonl
//
// Each secret is checked by itself. The program prints one line for each secret that is not
// linearizable or could not be decided in time, and then a summary. Its exit status is 0 if all
// secrets are linearizable, 1 if one is not, 2 for bad input, and 3 if one is undecided.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"sort"
	"time"

	"github.com/anishathalye/porcupine"
)

// A record is one line of the history. End is nil if the outcome is unknown.
type record struct {
	Kind     string
	Secret   string
	Start    float64
	End      *float64
	Outcome  string
	Version  string
	Source   string
	Versions []string
}

const (
	versionsMax = 256
	never       = math.MaxInt64
)

// A versionSet has one bit for the number of each version.
type versionSet [versionsMax / 64]uint64

func (set versionSet) with(version int) versionSet {
	set[version/64] |= 1 << (version % 64)
	return set
}

// A secret is the model's state. Versions are numbered from 1, and 0 means none. The secret does
// not exist while current is 0.
type secret struct {
	current, previous int
	versions          versionSet
}

// A call is an operation together with its result.
type call struct {
	kind, outcome   string
	version, source int
	versions        versionSet
}

// step is the sequential specification. A write with an unknown outcome has no effect in a state
// that does not meet its condition.
func step(state secret, c call) (bool, secret) {
	exists := state.current != 0
	var possible bool
	switch c.kind {
	case "read":
		return state.current == c.version, state
	case "describe":
		return exists && state.current == c.version && state.previous == c.source, state
	case "list":
		return exists && state.versions == c.versions, state
	case "create":
		possible = !exists
	case "put":
		possible = exists
	case "move":
		if c.outcome == "refused" {
			return exists && state.current != c.source, state
		}
		possible = exists && state.current == c.source
	}
	if !possible {
		return c.outcome == "unknown", state
	}
	return true, secret{c.version, state.current, state.versions.with(c.version)}
}

var model = porcupine.Model{
	Init: func() interface{} { return secret{} },
	Step: func(state, input, _ interface{}) (bool, interface{}) {
		return step(state.(secret), input.(call))
	},
}

func nanoseconds(seconds float64) int64 {
	return int64(seconds * 1e9)
}

func addsVersion(r record) bool {
	return r.Kind == "create" || r.Kind == "put"
}

// sightings returns the time at which each version was first returned to a client, and the start
// of the last list of versions.
func sightings(records []record) (first map[string]int64, lastList int64) {
	first, lastList = map[string]int64{}, -1
	for _, r := range records {
		if r.Outcome != "ok" || addsVersion(r) {
			continue
		}
		for _, version := range append([]string{r.Version, r.Source}, r.Versions...) {
			if at, found := first[version]; !found || nanoseconds(*r.End) < at {
				first[version] = nanoseconds(*r.End)
			}
		}
		if r.Kind == "list" && nanoseconds(r.Start) > lastList {
			lastList = nanoseconds(r.Start)
		}
	}
	return first, lastList
}

// operations converts the records of one secret. Writes with an unknown outcome would make the
// search exponential, so two rules limit them without changing the verdict:
//
//   - A version that a client has seen was written before that client got its answer.
//   - A put whose version nobody has seen did not happen before the last list of versions began.
func operations(records []record) ([]porcupine.Operation, error) {
	numbers := map[string]int{"": 0}
	number := func(version string) int {
		if _, found := numbers[version]; !found {
			numbers[version] = len(numbers)
		}
		return numbers[version] % versionsMax
	}
	first, lastList := sightings(records)
	var result []porcupine.Operation
	for _, r := range records {
		if r.Outcome == "refused" && r.Kind != "move" {
			continue
		}
		c := call{kind: r.Kind, outcome: r.Outcome, version: number(r.Version), source: number(r.Source)}
		for _, version := range r.Versions {
			c.versions = c.versions.with(number(version))
		}
		start, end := nanoseconds(r.Start), int64(never)
		if r.End != nil {
			end = nanoseconds(*r.End)
		} else if seen, found := first[r.Version]; found && addsVersion(r) && seen >= start {
			end = seen
		} else if !found && r.Kind == "put" && start < lastList {
			start = lastList
		}
		result = append(result, porcupine.Operation{Input: c, Call: start, Return: end})
	}
	if len(numbers) > versionsMax {
		return nil, fmt.Errorf("%s has more than %d versions", records[0].Secret, versionsMax-1)
	}
	return result, nil
}

// load returns the records of each secret, without the plain reads, which need not be linearizable.
func load(path string) (map[string][]record, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	secrets := map[string][]record{}
	for decoder := json.NewDecoder(file); ; {
		var r record
		if err := decoder.Decode(&r); errors.Is(err, io.EOF) {
			return secrets, nil
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if (r.End == nil) != (r.Outcome == "unknown") {
			return nil, fmt.Errorf("%s: the end of an operation contradicts its outcome: %+v", path, r)
		}
		switch r.Kind {
		case "create", "put", "move", "read", "describe", "list":
			secrets[r.Secret] = append(secrets[r.Secret], r)
		case "plain":
		default:
			return nil, fmt.Errorf("%s: unknown kind of operation %q", path, r.Kind)
		}
	}
}

func check(path string, timeout time.Duration) (status int, err error) {
	secrets, err := load(path)
	if err != nil {
		return 2, err
	}
	var names []string
	for name := range secrets {
		names = append(names, name)
	}
	sort.Strings(names)
	total, verdicts := 0, map[porcupine.CheckResult]int{}
	for _, name := range names {
		history, err := operations(secrets[name])
		if err != nil {
			return 2, err
		}
		verdict := porcupine.CheckOperationsTimeout(model, history, timeout)
		if verdict == porcupine.Illegal {
			fmt.Printf("violation: %s\n", name)
		} else if verdict == porcupine.Unknown {
			fmt.Printf("undecided: %s\n", name)
		}
		verdicts[verdict]++
		total += len(history)
	}
	fmt.Printf("%d operations of %d secrets, %d not linearizable, %d undecided\n",
		total, len(names), verdicts[porcupine.Illegal], verdicts[porcupine.Unknown])
	if verdicts[porcupine.Illegal] > 0 {
		return 1, nil
	} else if verdicts[porcupine.Unknown] > 0 {
		return 3, nil
	}
	return 0, nil
}

func main() {
	timeout := flag.Duration("timeout", 2*time.Minute, "the longest search for one secret")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: porcupine [-timeout DURATION] HISTORY.jsonl")
		os.Exit(2)
	}
	status, err := check(flag.Arg(0), *timeout)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(status)
}
