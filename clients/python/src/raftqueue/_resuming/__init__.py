"""Steps, cursors and waits, which let a handler continue where an earlier run of its job ended."""
