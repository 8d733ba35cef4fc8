"""Reads the facts for the manual that the programs do not print from their source files."""
import ast
import dataclasses
import operator
import pathlib
import re

TREE = pathlib.Path(__file__).resolve().parents[1]
OPERATORS = {ast.Add: operator.add, ast.Mult: operator.mul, ast.Div: operator.floordiv}


def source(path: str | pathlib.Path) -> str:
    """Returns: the text without comment lines, and with the string literals of consecutive lines joined."""
    return re.sub(r'"\n\s*"', "", re.sub(r"(?m)^ *//.*\n", "", (TREE / path).read_text(encoding="utf-8")))


def literals(text: str) -> list[str]:
    return re.findall(r'"([^"]*)"', text)


def error_numbers() -> dict[str, int]:
    body = source("base/result.h").partition("enum class Errc")[2].partition("};")[0]
    return {re.sub(r"\B(?=[A-Z])", "_", name).lower(): int(number) for name, number in re.findall(r"\bk(\w+) = (\d+),", body)}


def metrics() -> dict[str, str]:
    """Returns: the help texts by name. A scrape would lack the metrics that depend on options, requests or failures."""
    text = "".join(source(path) for path in sorted(TREE.glob("rpc/protocols/http/metrics/*.cc")))
    return dict(re.findall(r'\b(?:counter|gauge|histogram)\(\s*"(\w+)",\s*"([^"]+)",', text))


def evaluate(expression: ast.expr) -> int:
    if isinstance(expression, ast.Name):
        return limit(expression.id)
    if isinstance(expression, ast.BinOp):
        return int(OPERATORS[type(expression.op)](evaluate(expression.left), evaluate(expression.right)))
    return int(ast.literal_eval(expression))


def limit(name: str) -> int:
    found = re.search(rf"constexpr \S+ {name} =\s*([^;]+);", source("base/limits.h"))
    if not found:
        raise ValueError(f"base/limits.h has no integer {name}")
    return evaluate(ast.parse(found[1].replace("'", ""), mode="eval").body)


@dataclasses.dataclass
class EtcdFlags:
    renamed: dict[str, str]  # with Holdfast's options
    ignored: list[str]
    unsupported: dict[str, list[str]]  # with the values that are accepted


def etcd_flags() -> EtcdFlags:
    text = source("server/etcd/flag_table.cc")
    ignored = re.findall(r'"([^"]+)", Flag::Use::kIgnored', text) + re.findall(r'Flag::Use::kIgnored, FlagType::\w+,\s*"([^"]+)"', text)
    unsupported = re.findall(r"\badd\(\s*\{([^}]*)\},\s*\{([^}]*)\}", text)
    return EtcdFlags(dict(re.findall(r'\brenamed\("([^"]+)",\s*"([^"]+)"', text)), " ".join(ignored).split(),
                     {name: literals(values) for names, values in unsupported for name in literals(names)})
