"""Generated handler programs, their sequential model, and the scenarios that interrupt them."""
