"""What a check means, apart from how a search carries it out. All engines and commands build on this package.

- The problem: `bounds`, `properties`, `scenario`, and `problem_options`, which builds a `problem` from options.
- The model: `loading` imports it, `model_calls` calls and checks it, and `identity` compares its states.
- One run: `semantics` executes it in plain Python, with `causal_past` as the measure of causal order.
- The outcome: `result`, `vacuity` (no "holds" without evidence), and `trace`, a recorded run.
"""
