"""The course of `precede teach`: eight runs that introduce causal order, as static HTML pages.

`lessons.toml` holds the texts and schedules, `lessons` turns them into runs, and `pages` renders the HTML. The viewer's
app/lesson.js asks the quiz questions.
"""
