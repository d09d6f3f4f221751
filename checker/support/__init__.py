"""Foundation layer: errors, files, progress, JSON formats and the loader of compiled kernels."""
