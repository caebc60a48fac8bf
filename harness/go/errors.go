package squall

import (
	"errors"
	"fmt"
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

// A refusal is the error of a connection that could not be made.
type refusal struct{ error }

func (e refusal) Unwrap() error { return e.error }

// asFail follows only single causes: an error that joins several may hold an uncertain one beside a FailError.
func asFail(err error) *FailError {
	for ; err != nil; err = errors.Unwrap(err) {
		if fail, ok := err.(*FailError); ok {
			return fail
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
		details = fmt.Sprintf("%s … (%d characters)", cut(details, 950), length)
	}
	return &notYet{details, ops}
}

func cut(text string, runes int) string {
	return fmt.Sprintf("%.*s", runes, text)
}

// describe returns one line for the history.
func describe(err error) string {
	return cut(strings.Join(strings.Fields(err.Error()), " "), 300)
}
