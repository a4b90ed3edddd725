"""Constructors for the operations that the interpreters run. README.md defines them."""


def ask(label):
    return {"op": "ask", "label": label}


def step(name, *body):
    return {"op": "step", "name": name, "body": body}


def loop(name, count, *body):
    return {"op": "loop", "name": name, "count": count, "body": body}


def repeat(count, *body):
    return {"op": "repeat", "count": count, "body": body}


def then(label):
    return {"op": "then", "label": label}


def wait(name, label, *, lazy=False):
    return {"op": "wait", "name": name, "label": label, "lazy": lazy}


def external(name, **options):
    return {"op": "external", "name": name} | options


def event(name):
    return {"op": "event", "name": name}


def try_catch(body, catch):
    return {"op": "try", "body": body, "catch": catch}


def together(*branches):
    return {"op": "all", "branches": branches}


def race(*branches):
    return {"op": "race", "branches": branches}
