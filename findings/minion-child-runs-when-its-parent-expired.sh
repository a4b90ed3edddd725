#!/usr/bin/env bash
# Minion, the job queue of Mojolicious, runs a job whose parent expired without running, whereas the child of a failed parent
# waits. This affects chains such as export and upload. Minion treats a missing parent as finished, so removing a failed parent
# also releases its child.
# Do: check in the child that the parent's work was done.
# Seen with Minion 10.25 and its SQLite backend 5.0.7 from Debian 12; Minion 12.0 is also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'libminion-perl=10.25*' 'libminion-backend-sqlite-perl=5.0.7*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >parents.pl <<'PROGRAM'
use Mojo::Base -strict, -signatures;
use Minion;

$| = 1;

my $minion = Minion->new(SQLite => 'sqlite:jobs.db');
$minion->add_task(export => sub ($job) { say '  the export runs' });
$minion->add_task(broken => sub ($job) { die "no\n" });
$minion->add_task(upload => sub ($job) { say '  the upload runs' });

sub try_with ($title, $task, $options, $before) {
  say "$title:";
  my $parent = $minion->enqueue($task, [], $options);
  $minion->enqueue('upload', [], {parents => [$parent]});
  $before->($parent);
  $minion->perform_jobs;
  $minion->reset({all => 1});
}

try_with('a parent that finishes', 'export', {}, sub ($parent) { });
try_with('a parent that fails', 'broken', {}, sub ($parent) { });
try_with('a parent that fails and is removed', 'broken', {}, sub ($parent) { $minion->perform_jobs; $minion->job($parent)->remove });
try_with('a parent that expires', 'export', {expire => 1}, sub ($parent) { sleep 2 });
PROGRAM
chroot . perl parents.pl | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
a parent that finishes:
  the export runs
  the upload runs
a parent that fails:
a parent that fails and is removed:
  the upload runs
a parent that expires:
  the upload runs
EXPECTED
