"""Proofs for the classic algorithms: BSS, SES, RST, PRS, Kim and Kim, and Psync."""
