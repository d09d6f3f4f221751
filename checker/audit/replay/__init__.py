"""Replay a log through an algorithm: does it follow the model, and what would the algorithm have sent?"""
