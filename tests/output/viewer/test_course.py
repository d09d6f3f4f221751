"""Browser tests of the interactive lessons that `precede teach` writes."""

from urllib.parse import urlparse
from urllib.request import url2pathname

import pytest

from precede.checker.cli import run
from precede.checker.output.course.pages import ablation_documents, lesson_trace, load_lesson_model, read_course
from precede.checker.output.viewer import build_document
from tests.common.support.browser import (
    click,
    click_button,
    console_messages,
    current_step,
    find,
    overflows,
    phone_screen,
    requested_urls,
    text,
    texts,
)


@pytest.fixture(scope="module")
def course(tmp_path_factory):
    folder = tmp_path_factory.mktemp("course")
    assert run(["teach", "-o", str(folder)]) == 0
    return folder.as_uri()


@pytest.mark.external
def test_on_a_phone_each_lesson_pauses_until_its_question_is_answered(browser, course):
    with phone_screen(browser):
        requested_urls(browser)
        browser.get(f"{course}/index.html")
        for number, lesson in enumerate(read_course()[0], 1):
            browser.get(find(browser, "a.primary")[0].get_attribute("href"))
            click(browser, "[aria-label^='last state']")
            assert current_step(browser) == lesson.ask_after and text(browser, ".question") == lesson.question
            click(browser, ".lesson-card .options button")
            assert text(browser, ".reply .chip") == ("Right" if lesson.right == 0 else "Not quite")
            click(browser, "[aria-label^='last state']")
            assert text(browser, ".moral") == lesson.moral and not overflows(browser, "html")
            assert bool(find(browser, ".verdict")) == (number in (1, 3, 5))
    assert number == 11 and console_messages(browser) == []
    assert {address.startswith((course, "data:")) for address in requested_urls(browser)} == {True}


@pytest.mark.external
def test_the_runs_do_what_the_lessons_say(browser, course):
    for number, step, selector, said in [
        (2, 2, ".reason", "cancel waits at Bob; invite, which its sender had sent before, has not arrived yet."),
        (4, 3, ".evidence", "answer carries [Ann] = 1, but Carol has V[Ann] = 0."),
        (5, 3, ".reason", "secret came before it, but is not addressed to Carol."),
        (6, 4, ".reason", "comment waits at Carol; plan,"),
        (7, 5, "[aria-label=Ann] .meaning", "Notes: question must still reach Carol. Last"),
        (8, 4, "[aria-label=Bob] .meaning", "Notes: fix must still reach Carol. Last"),
        (9, 2, "[aria-label=Bob] .meaning", "Notes: plan must still reach Carol. Last"),
        (9, 2, ".removals", "The new entry plan → Bob, Carol loses Bob by R4, because it is just delivered there."),
        (9, 7, ".moral", "Already delivered and already replaced"),
        (9, 3, ".removals", "by S2 strike, because comment stands for it at Carol."),
        (9, 5, ".removals", "because its delivery at Bob is known and because comment stands for it at Carol."),
        (10, 0, ".intro", "false causality"),
        (10, 0, ".intro", "FIFO channels"),
        (10, 6, ".removals", "CONC[Ann][Carol] = 1 has moved to PREV, and is set to 0 by E5."),
        (10, 4, ".narration", "Bob sends hello to Carol; it depends on no other message."),
        (10, 6, ".reason", "laugh waits at Carol, although no message on which it depends is missing there."),
        (11, 7, ".removals", "M[Ann][Carol] = 1 is set to 0 by x2 reset, because the extra message stands for it"),
        (11, 8, ".sent-card", "2 units"),
        (11, 8, ".reason", "fix waits at Carol, although causal order would allow its delivery."),
        (11, 8, ".reason", "delivery. An earlier control message, extra from Bob, has not arrived yet."),
    ]:
        browser.get(f"{course}/lesson-{number}.html#step={step}&answer=0")
        assert said in text(browser, selector)


def test_switching_off_a_step_shows_a_shortest_counterexample(browser, course):
    browser.get(f"{course}/lesson-6.html#step=end")
    assert current_step(browser) == 3  # the question comes first
    click_button(browser, "The plan.")
    assert text(browser, ".reply .chip") == "Right"
    found = []
    for words in texts(browser, "[role=switch]"):
        click_button(browser, words)
        assert texts(browser, "[aria-checked=false]") == [words]
        found.append((text(browser, ".verdict .chip").split()[0], current_step(browser)))
    assert found == [("CausalOrder", 3), ("CausalOrder", 3), ("Delivery", 3), ("CausalOrder", 4), ("CausalOrder", 4)]
    click_button(browser, "Switch it on")
    assert not find(browser, ".verdict") and console_messages(browser) == []


def test_an_unwritable_folder_gives_a_one_line_error(tmp_path, capsys):
    (tmp_path / "file").touch()
    assert run(["teach", "-o", str(tmp_path / "file")]) == 2
    assert capsys.readouterr().err.count("\n") == 1


@pytest.mark.external
def test_lesson_4_draws_its_vectors_and_keeps_envelopes_off_other_lines(browser, course):
    browser.get(f"{course}/lesson-4.html#step=2")
    stamps = [stamp.text for stamp in find(browser, ".canvas .stamp") if stamp.is_displayed()]
    assert stamps == ["(0,0,0)"] * 3 + ["(1,0,0)"] * 2
    (envelope,) = find(browser, ".canvas .token:not(.away) .envelope")
    bob = find(browser, ".canvas line.process:not(.after)")[1].rect["y"]
    assert not envelope.rect["y"] <= bob <= envelope.rect["y"] + envelope.rect["height"]


@pytest.mark.external
def test_from_disk_an_exercise_is_a_file_beside_its_lesson_with_the_command_that_checks_it(
    browser, course, monkeypatch
):
    browser.get(f"{course}/index.html")
    browser.get(find(browser, "ol a")[3].get_attribute("href"))
    assert texts(browser, ".lesson-card [download]") == ["vector.py", "holdback.py", "network.py"]
    monkeypatch.chdir(url2pathname(urlparse(course).path))
    _, *arguments, last = texts(browser, ".lesson-card p:has([download]) + ul li:first-child")[1].split()
    assert last == "--open" and run(arguments) == 11


@pytest.mark.external
def test_no_lesson_says_that_an_empty_initial_entry_leaves_the_log(browser, course):
    browser.get(f"{course}/index.html")
    browser.get([link.get_attribute("href") for link in find(browser, "article a")][6])
    said = []
    for _ in range(read_course()[0][6].ask_after):
        click(browser, "[aria-label^='next step']")
        said += texts(browser, ".removals li")
    assert said and not any("nothing of" in sentence for sentence in said)


@pytest.mark.external
@pytest.mark.parametrize(
    ("number", "early", "step"), [(1, "cancel is delivered at Bob", 3), (3, "answer is delivered at Carol", 4)]
)
def test_a_lesson_explains_its_violation_and_not_its_last_step(browser, course, number, early, step):
    browser.get(f"{course}/lesson-{number}.html#step=end&answer=0")
    assert current_step(browser) == step + 1 and text(browser, ".why").startswith(f"Why {early}: in step {step},")


@pytest.mark.slow
def test_the_reasons_of_the_lessons_have_names_and_the_test_itself():
    def join_reason(document):
        return "".join(piece[1] for row in document["diagnosis"]["why"] for piece in row["pieces"])

    lessons, algorithms = read_course()
    numbered, bss = map(load_lesson_model, ("numbered", "bss"))
    third, fifth = (
        join_reason(build_document(lesson_trace(lessons[index], model), model=model, ahead=0, with_source=False))
        for index, model in ((2, numbered), (4, bss))
    )
    assert "the state of Bob would be the same if question had gone only to Bob." in third
    assert "ahead == 1 is false" in fifth and ".get(" not in fifth and "process " not in third + fifth
    switches = [join_reason(document) for document in ablation_documents(algorithms["numbered"], numbered)]
    assert len(switches) == 3 and all("numbered.py:38" in one and "not recorded" not in one for one in switches)
