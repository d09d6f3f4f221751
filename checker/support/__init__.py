"""Foundation layer: errors, files, progress, JSON formats, import aliases and the loader of compiled kernels."""
