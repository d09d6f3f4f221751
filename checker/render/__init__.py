"""Results and runs for people: `report` and `check_report` word a result, `run_report` a run, and the rest draws.

As text: `draw_text` draws a `Chart`, which knows nothing of models; `chart_of` makes one from a trace. `abridge`
shortens a chart, `lanes` positions it, and `painter` paints it.

As SVG: `elements` finds what to show, `layout` and `labels` position it, `marks` and `style` define the symbols, `svg`
builds the markup, and `renderer` assembles the picture, with its `legend` and `tooltips`.

As PDF, PNG or TikZ (`figures`): `shapes` reads that SVG, and `plotted` and `tikz` draw the shapes.

A *step mark* is the symbol of a step. A *bar* shows a packet that its receiver refuses for now (it waits), or a message
that is received but not delivered (it is held). Arrows and bars that would overlap run in different lanes. A
receipt or loss is *inferred* if it is only a guess, as in some runs of TLA+ specifications. Pictures are measured in
pixels, with y downwards.
"""
