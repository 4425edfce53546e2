//! A folder shows its subjects at a glance: it has about 25 source files at most.

use std::collections::BTreeMap;

use super::{File, files};

const SOURCE_FILES_MAX: usize = 28;
const EXTENSIONS: [&str; 6] = [".rs", ".lua", ".html", ".css", ".js", ".py"];

/// An exception: `tests/ops/run` and `tests/lint/exempt.txt` name most of these files by their place.
const FLAT_FOLDER: &str = "tests/ops";

/// The folders with too many source files, and their numbers. Files in subfolders do not count.
fn crowded_folders(files: &[File]) -> Vec<(&str, usize)> {
    let mut counts = BTreeMap::new();
    for file in files {
        let (folder, name) = file.path.rsplit_once('/').unwrap_or((".", &file.path));
        if folder != FLAT_FOLDER && EXTENSIONS.iter().any(|extension| name.ends_with(extension)) {
            *counts.entry(folder).or_insert(0) += 1;
        }
    }
    counts.into_iter().filter(|(_, count)| *count > SOURCE_FILES_MAX).collect()
}

#[test]
fn no_folder_is_crowded() {
    assert_eq!(crowded_folders(&files()), [], "give the files of one subject a folder of their own");
}

#[test]
fn a_crowded_folder_is_found() {
    let mut files: Vec<_> = (0..SOURCE_FILES_MAX).map(|n| File::new(&format!("src/{n}.rs"), "")).collect();
    files.extend([File::new("src/a/b.rs", ""), File::new("src/a.json", "")]);
    assert_eq!(crowded_folders(&files), []);
    files.push(File::new("src/a.lua", ""));
    assert_eq!(crowded_folders(&files), [("src", SOURCE_FILES_MAX + 1)]);
}
