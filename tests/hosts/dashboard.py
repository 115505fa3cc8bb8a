"""Opens a job's pages of the Ray dashboard in Chromium, on the host `user`.

    python -m tests.hosts.dashboard ADDRESS JOB FOLDER

It saves the text and a picture of each page in FOLDER.
"""

import sys
from pathlib import Path

from tests.support.servers.browsers import chromium


def main(address, job, folder):
    token = (Path.home() / ".ray" / "auth_token").read_text()
    with chromium() as browser:
        page = browser.new_page(
            viewport={"width": 1900, "height": 1000},
            extra_http_headers={"Authorization": f"Bearer {token}"},
        )
        page.goto(f"{address}/#/jobs/{job}")
        page.get_by_text("Ray Data Overview").click()
        page.get_by_role("row", name="raft cycle 1_").first.locator("svg").first.click()
        save(page, folder / "job", once="MapBatches(sample_and_verify)")
        page.goto(f"{address}/#/actors")
        save(page, folder / "actors", once="engine-0")


def save(page, path, once):
    """Saves the page as soon as it shows the text `once`, or else how it looks without that."""
    try:
        page.get_by_text(once).first.wait_for()
    finally:
        page.screenshot(path=path.with_suffix(".png"), full_page=True)
        path.with_suffix(".txt").write_text(page.inner_text("body"))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], Path(sys.argv[3]))
