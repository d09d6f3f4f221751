"""The two examples with which the help of each command begins."""

EXAMPLES = {
    "": {
        "demo": "see what precede does",
        "check null --dests broadcast": "find a bug, and draw it",
    },
    "list": {
        "list": "all built-in algorithms",
        "list ks": "one, with its readings and parameters",
    },
    "check": {
        "check ks --sends 3": "a built-in algorithm",
        "check mine.py:Mine --lose 1 --open": "yours, with a lost packet",
    },
    "run": {
        "run ks --processes 3": "real processes, in causal order",
        "run null": "the answer overtakes the question",
    },
    "node": {
        "node python -o node.py": "a program to start from",
        "node go": "print the one in Go",
    },
    "tlc": {
        "tlc Spec.tla --config Spec.cfg": "any specification",
        "tlc rst --sends 2": "a model, by TLC and by precede",
    },
    "tlc --drop-in": {
        "tlc --drop-in -workers auto MC": "in place of java tlc2.TLC",
    },
    "tlc --all": {
        "tlc --all small": "the default configurations",
        "tlc --all ks gk": "all runs of two models",
    },
    "step": {
        "step ks --sends 3 --open": "a built-in algorithm",
        "step mine.py:Mine --crash 1": "yours, with a crash",
    },
    "teach": {
        "teach --open": "write the course, and open it",
        "teach -o site/course": "for a web server",
    },
    "demo": {
        "demo": "writes its files here",
        "demo --into results": "or into a folder",
    },
    "bench": {
        "bench --case own-model": "one case of the suite",
        "bench rst ks": "compare with TLC and SPIN",
    },
    "ablate": {
        "ablate rst --sends 2": "what is each step needed for?",
        "ablate ks --sends 3 --trace-dir .": "keep the counterexamples",
    },
    "assumptions": {
        "assumptions rst ks": "two built-in algorithms",
        "assumptions mine.py:Mine --sends 2": "yours",
    },
    "compare": {
        "compare ks jang --sends 2": "two algorithms",
        "compare ks ks --reading-a KS-2a": "two readings of one",
    },
    "prove": {
        "prove mine.py:Mine": "your algorithm",
        "prove C-KS-T4": "a theorem of a paper",
    },
    "minimal": {
        "minimal ks --sends 2": "keeps exactly what is needed",
        "minimal bss": "which entries of a vector clock can go",
    },
    "claims": {
        "claims --list": "the verdicts, by paper",
        "claims C-KS-T4 --quick": "decide one claim again",
    },
    "audit": {
        "audit app.log": "is the log causally ordered?",
        "audit logs/ --html report.html": "a folder, with a page",
    },
    "explore": {
        "explore ks --sends 3 --out ks33": "on this machine",
        "explore rst --out rst --master yarn": "on a cluster",
    },
    "query": {
        "query ks33 --tables": "the tables and their columns",
        'query ks33 "SELECT count(*) FROM packets"': "a query",
    },
    "trace": {
        "trace show run.json": "in the terminal",
        "trace html run.json --open": "in the browser",
    },
    "trace show": {
        "trace show run.json": "the diagram and the steps",
        "trace show run.json -v --process 2": "whole states of one process",
    },
    "trace draw": {
        "trace draw run.json -o run.svg": "into a file",
        "trace draw run.json -o -": "to standard output",
    },
    "trace replay": {
        "trace replay run.json": "a built-in algorithm",
        "trace replay run.json --model mine.py:Mine": "is your bug fixed?",
    },
    "trace validate": {
        "trace validate run.json": "ask TLC",
        "trace validate run.json --json -": "the answer as JSON",
    },
    "trace shrink": {
        "trace shrink run.json -o small.json": "the smallest run",
        "trace shrink run.json -o small.json --local": "quicker: only this run",
    },
    "trace scenario": {
        "trace scenario run.json": "print it",
        "trace scenario run.json -o run.txt": "for `check --scenario`",
    },
    "trace export": {
        "trace export run.json --to mermaid -o -": "for a Markdown page",
        "trace export run.json --to itf -o run.itf.json": "for an ITF viewer",
    },
    "trace import": {
        "trace import run.itf.json -o run.json": "from ITF",
        "trace import tlc.out -o run.json": "from what TLC printed",
    },
    "trace html": {
        "trace html run.json --open": "look at it now",
        "trace html run.json --beside ks -o both.html": "beside another algorithm",
    },
    "trace gallery": {
        "trace gallery -o gallery": "the runs that come with precede",
        "trace gallery a.json b.json -o mine": "your own",
    },
    "trace examples": {
        "trace examples --open": "play the figures of the papers",
        "trace examples -o examples": "write their pages and scenarios",
    },
    "trace inputs": {
        "trace inputs run.json --process 2": "what process 2 read",
        "trace inputs run.json --process 2 | node a.js": "run it again",
    },
    "study": {
        "study compare rst ks --processes 10,50": "what do they cost?",
        "study jang --out jang": "repeat a paper's simulation",
    },
    **{
        f"study {paper}": {
            f"study {paper} --out {paper}": "a small version",
            f"study {paper} --out {paper} --full": "the full size",
        }
        for paper in ("jang", "prs", "sa", "gk", "ks")
    },
    "study claims": {
        "study claims jang": "after `precede study jang --out jang`",
        "study claims jang --json -": "as JSON",
    },
    "study plots": {
        "study plots jang": "the figures of one study",
        "study plots jang sa": "of two",
    },
    "schema": {
        "schema": "the names of all formats",
        "schema precede-result": "of what `check --json` writes",
    },
    "warm-cache": {
        "warm-cache": "compile what the cache lacks",
        "warm-cache --quiet": "the same, in a build script",
    },
    "study columns": {
        "study columns": "all columns",
        "study columns | grep bytes": "those about sizes",
    },
    "study throughput": {
        "study throughput": "the default algorithms and sizes",
        "study throughput --algorithms ks --processes 50": "one of them",
    },
    "study simulate": {
        "study simulate ks --processes 10": "a built-in algorithm",
        "study simulate mine.py:Mine --runs 3": "yours",
    },
    "study compare": {
        "study compare rst ks --processes 10,50": "two sizes",
        "study compare mine.py:Mine sa+K=20 --delay 0.1,1": "yours, two delays",
    },
}
"""For each command, by its words after `precede`: command line -> comment."""
