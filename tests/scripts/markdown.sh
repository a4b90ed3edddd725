# Extracts the commands of a Markdown page, so that a suite runs exactly what the page says. Source it from the repository root.

shell_blocks() { # shell_blocks FILE HEADING: prints the ```sh blocks of a section, and fails if there are none
  awk -v heading="## $2" '/^## / { found = ($0 == heading) } /^```/ { inside = ($0 == "```sh"); next } found && inside' "$1" |
    grep .
}

# Rewrites each line "COMMAND # => TEXT" of standard input so that it fails unless the command prints TEXT.
with_expectations() {
  local expect='{ print } index($0, text) { found = 1 } END { exit !found }'
  sed -E "s/^(.*[^ ]) +# => (.*)$/{ \1; } 2>\&1 | awk -v text='\2' '$expect'/"
}
