"""What a program does as plain sequential code, in which a step is a function call and a cursor is a loop variable."""

from dataclasses import dataclass, replace

OUTCOMES = {"approve": ["succeeded", None, None, "yes"], "reject": ["dead", "external", "no", None]}


def kind_of(label):
    return label.split()[0]


def respond(label):
    """Returns the response to a label, which is the same in every run."""
    match kind_of(label):
        case "decline":
            return {"error": "declined"}
        case "rows":
            return {"value": [f"{label} a", f"{label} b"]}
        case "empty":
            return {"value": []}
        case _:
            return {"value": label}


@dataclass(frozen=True)
class Progress:
    """The effects before a position. A failure must not repeat the `recorded` ones, and nothing may repeat the `stored` ones."""

    done: frozenset = frozenset()
    recorded: frozenset = frozenset()
    stored: frozenset = frozenset()

    def __or__(self, other):
        return Progress(self.done | other.done, self.recorded | other.recorded, self.stored | other.stored)


class _DeclinedError(Exception):
    pass


class Model:
    """Runs a program. `positions` maps each label at which the program can be interrupted to its progress there."""

    def __init__(self, body):
        self.positions = {}
        self.follow_ups, self.children, self.events = [], [], 0
        self._progress = Progress()
        self.result = self._block(body, "")
        self.effects = self._progress.done

    def _block(self, body, path):
        return [self._run(operation, path) for operation in body]

    def _run(self, operation, path):
        name, label = (operation.get(field, "").replace("$", path) for field in ("name", "label"))
        match operation["op"]:
            case "ask":
                return self._ask(label, is_effect=kind_of(label) != "pause")
            case "step":
                self._store(effect for effect in self._progress.done if kind_of(effect) == "decline")
                value = self._block(operation["body"], path)
                self._store(self._progress.done)
                return value
            case "loop":
                for index in range(operation["count"]):
                    self._block(operation["body"], f"{path}.{index}")
                    self._progress = replace(self._progress, recorded=self._progress.done)
            case "repeat":
                return [self._block(operation["body"], f"{path}.{index}") for index in range(operation["count"])]
            case "then":
                self.follow_ups.append(label)
            case "wait":
                if rows := self._ask(label, is_effect=operation["lazy"]):
                    self.children += rows
                    self._store(self._progress.done)
                return rows
            case "external":
                self.events += 1
                self._ask(name, is_effect=True)
                self._store(self._progress.done)
            case "event":
                return OUTCOMES[kind_of(name)]
            case "try":
                try:
                    return ["ok", self._block(operation["body"], path)]
                except _DeclinedError:
                    return ["caught", self._block(operation["catch"], path)]
            case "all":
                return self._branches(operation["branches"], path)
            case unknown:
                raise ValueError(f"{unknown} has no sequential meaning")
        return None

    def _branches(self, branches, path):
        """A position in one branch implies no progress in the others."""
        start = end = self._progress
        values = []
        for branch in branches:
            self._progress = start
            values.append(self._block(branch, path))
            end |= self._progress
        self._progress = end
        return values

    def _ask(self, label, *, is_effect):
        self.positions[label] = self._progress
        if is_effect:
            self._progress |= Progress(done=frozenset([label]))
        if "error" in (response := respond(label)):
            raise _DeclinedError
        return response["value"]

    def _store(self, effects):
        effects = frozenset(effects)
        self._progress |= Progress(recorded=effects, stored=effects)
