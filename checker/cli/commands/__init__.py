"""One module for each command of `precede`. It declares the arguments, calls the job in `api`, and prints."""
