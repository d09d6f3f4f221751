"""Any models side by side under the same simulated loads: `precede study compare`.

`candidates` loads the models, `plan` lists and carries out the runs, and `costs` turns one run into figures. The run
itself is that of `model_run` or `kernel_run`. `summary` and `figure` show the means over the seeds;
`report` joins all of these.
"""
