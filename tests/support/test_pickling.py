"""Classes are pickled with their code, also by the older cloudpickle that PySpark 4.0 has."""

import pickle
from abc import ABC, abstractmethod

import cloudpickle

from precede.checker.support.pickling import pickle_with_code


class PicklerOfSpark40(cloudpickle.Pickler):
    """Keeps the function that computes the annotations of a class, as cloudpickle did up to 3.1.1."""

    def reducer_override(self, value):
        reduced = super().reducer_override(value)
        if isinstance(value, type) and reduced is not NotImplemented and vars(value).get("__annotate_func__"):
            reduced[2][0]["__annotate_func__"] = value.__annotate_func__
        return reduced


def test_an_abstract_class_with_annotations_is_pickled():
    class Shape(ABC):
        corners: int = 3

        @abstractmethod
        def describe(self): ...

    class Triangle(Shape):
        def describe(self):
            return f"{self.corners} corners"

    assert pickle.loads(pickle_with_code(Triangle(), PicklerOfSpark40)).describe() == "3 corners"
