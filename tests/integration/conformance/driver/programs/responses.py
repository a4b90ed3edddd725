"""How the outside world responds to a program. The first word of a label selects the response."""

MAX_ATTEMPTS = 4

OUTCOMES = {"approve": ["succeeded", None, None, "yes"], "reject": ["dead", "external", "no", None]}


def kind_of(label):
    return label.split()[0]


def respond(label, call):
    """Returns the response to the `call`th request for a label, counted from 1."""
    match kind_of(label):
        case "decline":
            return {"error": "Declined"}
        case "invalid":
            return {"error": "Invalid"}
        case "broken":
            return {"error": "Unavailable"}
        case "flaky" if call == 1:
            return {"error": "Unavailable"}
        case "slow":
            return respond(label.removeprefix("slow "), call)
        case "rows":
            return {"value": [f"{label} a", f"{label} b"]}
        case "empty":
            return {"value": []}
        case _:
            return {"value": label}


def awaited_label(label):
    """Returns the label that must be requested before this one gets its response, so that a race has a known winner.

    The loser cannot finish until the race is decided, and the program cannot continue until the loser has started.
    """
    kind, _, number = label.partition(" ")
    return {"slow": f"decided {number}", "decided": f"slow {number}"}.get(kind)
