package main

import (
	"testing"
	"time"
)

func TestSleeps(t *testing.T) { time.Sleep(200 * time.Millisecond) }

func TestSkips(t *testing.T) { t.Skip() }

func TestFails(t *testing.T) {
	t.Cleanup(func() { t.Error("\x1b[31mtwo\nlines") })
	t.Run(`"à"`, func(t *testing.T) { t.Error("got 1, want 2") })
	t.Log("only a log")
}
