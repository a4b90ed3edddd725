"""Jobs that resume: steps, cursors, sleeps and waits."""
