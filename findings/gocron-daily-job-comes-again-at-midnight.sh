#!/usr/bin/env bash
# gocron 1 runs Every(1).Day() immediately and again at midnight, which may be a minute later. Every(1).Week() runs immediately
# and at midnight seven days later. This affects daily jobs whose runs should be a day apart. Without At, the time defaults to
# 00:00 for every run except the first.
# Do: write Every(24).Hours(), or specify the time with Every(1).Day().At("10:30"), which does not run at startup.
# Seen with gocron 1.18.0 from Debian 12; version 2 requires the time of day.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  golang-go 'golang-github-go-co-op-gocron-dev=1.18.0*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
export GO111MODULE=off GOPATH=/usr/share/gocode GOCACHE=/cache TMPDIR=/ CGO_ENABLED=0
mkdir dev
touch dev/null
cat >daily.go <<'PROGRAM'
package main

import (
	"fmt"
	"time"

	"github.com/go-co-op/gocron"
)

func show(name string, schedule func(*gocron.Scheduler) *gocron.Scheduler) {
	runs := make(chan time.Time, 1)
	scheduler := gocron.NewScheduler(time.UTC)
	job, err := schedule(scheduler).Do(func() { runs <- time.Now() })
	if err != nil {
		panic(err)
	}
	scheduler.StartAsync()
	defer scheduler.Stop()
	first := <-runs
	time.Sleep(100 * time.Millisecond)
	next := job.NextRun()
	fmt.Printf("%s: the second run is at midnight: %t, a whole number of days after the first: %t\n",
		name, next.Equal(next.Truncate(24*time.Hour)), next.Sub(first).Round(time.Second)%(24*time.Hour) == 0)
}

func main() {
	show("Every(1).Day()", func(s *gocron.Scheduler) *gocron.Scheduler { return s.Every(1).Day() })
	show("Every(1).Week()", func(s *gocron.Scheduler) *gocron.Scheduler { return s.Every(1).Week() })
	show("Every(24).Hours()", func(s *gocron.Scheduler) *gocron.Scheduler { return s.Every(24).Hours() })
}
PROGRAM
chroot . go run daily.go | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
Every(1).Day(): the second run is at midnight: true, a whole number of days after the first: false
Every(1).Week(): the second run is at midnight: true, a whole number of days after the first: false
Every(24).Hours(): the second run is at midnight: false, a whole number of days after the first: true
EXPECTED
