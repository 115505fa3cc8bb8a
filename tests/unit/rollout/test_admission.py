"""Episodes are admitted by the room in the engines' caches."""

from haloforge.rollout.admission import CacheCapacity, EpisodeAdmission


def fill(admission):
    engines = []
    while admission.has_room:
        engines.append(admission.admit("problem"))
    return engines


def test_siblings_share_an_engine_until_it_is_full():
    assert fill(EpisodeAdmission(CacheCapacity(3500, 1000), 2)) == [0, 0, 0, 1, 1, 1]


def test_short_episodes_make_room_for_more_but_never_for_more_than_fit():
    admission = EpisodeAdmission(CacheCapacity(4000, 1000), 1)
    counts = []
    for _ in range(50):
        counts.append(len(fill(admission)))
        for _ in range(counts[-1]):
            admission.release(0, 200)
    assert counts == sorted(counts) and (counts[0], counts[-1]) == (4, 19)


def test_one_episode_is_always_admitted():
    assert fill(EpisodeAdmission(CacheCapacity(10, 1000), 1)) == [0]
