"""Compare models under the same simulated workloads: `precede study compare`.

Start at `report`. `plan` lists and executes the runs, `costs` measures one, and `summary` and `figure` show the means.
"""
