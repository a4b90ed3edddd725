#!/usr/bin/env bash
# With retry=retry_unless_exception_type(KeyError), Tenacity for Python repeats a successful call, and finally raises RetryError.
# A job meant to retry on any exception except KeyError therefore sends its email once per attempt. "Unless" means "until": the
# retries continue until a KeyError is raised.
# Do: write retry_if_not_exception_type(KeyError).
# Seen with Tenacity 8.2.1 from Debian 12.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'python3-tenacity=8.2.1*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >mail.py <<'PROGRAM'
from tenacity import Retrying, retry_if_not_exception_type, retry_unless_exception_type, stop_after_attempt

for condition in retry_if_not_exception_type, retry_unless_exception_type:
    for outcome in None, ValueError, KeyError:
        calls = []

        def send():
            calls.append("mail")
            if outcome:
                raise outcome
            return "sent"

        try:
            result = Retrying(retry=condition(KeyError), stop=stop_after_attempt(3))(send)
        except Exception as error:
            result = type(error).__name__
        print(f"{condition.__name__}, {outcome.__name__ if outcome else 'no exception'}: {len(calls)} calls, {result}")
PROGRAM
chroot . python3 mail.py | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
retry_if_not_exception_type, no exception: 1 calls, sent
retry_if_not_exception_type, ValueError: 3 calls, RetryError
retry_if_not_exception_type, KeyError: 1 calls, KeyError
retry_unless_exception_type, no exception: 3 calls, RetryError
retry_unless_exception_type, ValueError: 3 calls, RetryError
retry_unless_exception_type, KeyError: 1 calls, KeyError
EXPECTED
