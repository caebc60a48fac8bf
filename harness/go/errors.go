package squall

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"reflect"
	"strings"
	"unicode/utf8"
)

// A FailError says that an operation certainly had no effect.
type FailError struct {
	Err error
	// Closed says that the connection is unusable.
	Closed bool
}

func (e *FailError) Error() string { return fmt.Sprint(e.Err) }
func (e *FailError) Unwrap() error { return e.Err }

// Fail marks an error as certain: the operation had no effect. It returns nil for nil.
func Fail(err error) error {
	if err == nil {
		return nil
	}
	return &FailError{Err: err}
}

type infoError struct{ error }

func (e infoError) Unwrap() error { return e.error }

// Info marks an error as an outage: the operation may or may not have had an effect. Any error but a [FailError] means that, but
// squall warns of those that may be failed checks. It returns nil for nil.
func Info(err error) error {
	if err == nil {
		return nil
	}
	return infoError{err}
}

// mayBeCheck says whether an error is a plain text, of a type of the workload, or about the form of a reply, and nothing in it is known to be an outage.
func mayBeCheck(err error) bool {
	for ; err != nil; err = errors.Unwrap(err) {
		switch err.(type) {
		case infoError, *FailError, net.Error:
			return false
		case *json.SyntaxError, *json.UnmarshalTypeError:
			return true
		}
		if errors.Unwrap(err) == nil {
			ends := []error{io.EOF, io.ErrUnexpectedEOF, context.Canceled}
			for _, end := range ends {
				if err == end {
					return false
				}
			}
			kind := reflect.TypeOf(err)
			if kind.Kind() == reflect.Pointer {
				kind = kind.Elem()
			}
			return contains([]string{"errors", "fmt", "main"}, kind.PkgPath()) && kind.Name() != "joinError" && kind.Name() != "wrapErrors"
		}
	}
	return false
}

// noteOwnError records in the answer of an operation an error that counts as an outage, but may be a failed check.
func noteOwnError(err error, r request, answer message) {
	if r.On != "own" || !mayBeCheck(err) {
		return
	}
	meta := map[string]any{"raised_in": "`" + r.F + "`", "raised": describe(err)}
	own, _ := answer["meta"].(map[string]any)
	for name, value := range own {
		meta[name] = value
	}
	answer["meta"] = meta
}

// asFail follows only single causes: an error that joins several may hold an uncertain one beside a FailError.
func asFail(err error) *FailError {
	for ; err != nil; err = errors.Unwrap(err) {
		switch err := err.(type) {
		case *FailError:
			return err
		case infoError:
			return nil
		}
	}
	return nil
}

type notYet struct {
	details string
	ops     History
}

func (e *notYet) Error() string { return e.details }

// NotYet is what an eventually property returns while it is false. It says what is wrong, and ops show it.
func NotYet(details string, ops ...*Op) error {
	if length := utf8.RuneCountInString(details); length > 1000 {
		// The length stays, because it shows a list that shrinks.
		details = fmt.Sprintf("%s (%d characters)", cut(details, 950), length)
	}
	return &notYet{details, ops}
}

// cut returns at most so many runes. squall looks for a part of a secret before the mark.
func cut(text string, runes int) string {
	if utf8.RuneCountInString(text) <= runes {
		return text
	}
	return fmt.Sprintf("%.*s…", runes-1, text)
}

// describe returns one line for the history.
func describe(err error) string {
	return cut(strings.Join(strings.Fields(err.Error()), " "), 300)
}
