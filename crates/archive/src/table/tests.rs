use std::collections::BTreeMap;
use std::sync::Arc;

use object_store::ObjectStoreExt;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::Partition;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::{ArchivePolicy, Limits, Policy};
use recadero_memory::store::MemoryStore;

use super::*;
use crate::files::Label;
use crate::{Archive, Error, Parts, Storage};

fn archive() -> Archive {
    Archive::new(Parts {
        event_types: EventTypes::new([]),
        plans: Policy::default().plans,
        storage: Storage::in_memory(),
        store: Arc::new(MemoryStore::new(Policy::default(), 1, Clock::system())),
        partitions: 1,
        policy: ArchivePolicy::default(),
        limits: Limits::default(),
        cipher: None,
        clock: Clock::system(),
        telemetry: Default::default(),
        seed: 0,
    })
}

/// Keys are long, so that few entries need three levels. Times rise and fall.
fn entry(number: u64) -> Entry {
    let key = format!("{number:08}{}", "k".repeat(500));
    let noise = (0..40).map(|part| (number + part).wrapping_mul(0x9e37_79b9_7f4a_7c15).to_string()).collect::<String>();
    Entry { key: key.into(), at_ms: 1 + (number % 5_000), value: noise.into() }
}

async fn write(archive: &Archive, id: u64, numbers: impl Iterator<Item = u64>) {
    let label = Label { id, ..Label::new(id..=id, 1, 5_000) };
    let mut writer =
        Writer::new(archive, format!("{}/{}", archive.folder(Partition(0)), label.name()).into(), label).unwrap();
    for number in numbers {
        writer.push(entry(number)).await.unwrap();
    }
    writer.finish().await.unwrap();
}

async fn read(archive: &Archive, bounds: Bounds) -> Result<Vec<Entry>, Error> {
    let mut scan = Scan::open(archive, archive.list(Partition(0)).await?, bounds, None).await?;
    let mut entries = Vec::new();
    while let Some(entry) = scan.next().await? {
        entries.push(entry);
    }
    Ok(entries)
}

#[tokio::test]
async fn files_read_as_one_within_any_bounds_and_have_each_key_once() {
    let archive = archive();
    write(&archive, 1, (0..12_000).step_by(2)).await;
    write(&archive, 2, (3_000..9_000).step_by(3)).await;
    write(&archive, 3, 0..0).await;
    write(&archive, 4, 11_999..12_000).await;
    let numbers = (0..12_000).step_by(2).chain((3_000..9_000).step_by(3)).chain([11_999]);
    let all: BTreeMap<_, _> = numbers.map(|number| (number, entry(number))).collect();
    for (keys, period) in
        [(0..12_000, 0..9_999), (4_001..4_100, 0..9_999), (0..12_000, 700..760), (5_100..9_000, 4..101), (7..8, 0..9)]
    {
        let bounds = Bounds { keys: entry(keys.start).key..entry(keys.end).key, period: period.clone() };
        let expected: Vec<_> =
            all.range(keys.clone()).map(|(_, it)| it.clone()).filter(|it| period.contains(&it.at_ms)).collect();
        assert!(read(&archive, bounds.clone()).await.unwrap() == expected, "{keys:?} {period:?}");
        let files = archive.list(Partition(0)).await.unwrap();
        let mut scan = Scan::open_towards(Direction::Backward, &archive, files, bounds, None).await.unwrap();
        for entry in expected.into_iter().rev().map(Some).chain([None]) {
            assert!(scan.next().await.unwrap() == entry, "backward {keys:?} {period:?}");
        }
    }
    let mut scan = Scan::open(&archive, archive.list(Partition(0)).await.unwrap(), Bounds::all(), None).await.unwrap();
    for number in [0, 1, 3_003, 3_005, 6_000, 11_999, 12_000] {
        assert_eq!(scan.get(&entry(number).key).await.unwrap().as_ref(), all.get(&number), "{number}");
    }
}

#[tokio::test]
async fn a_damaged_file_is_an_error_that_names_it() {
    for damage in [|file: &mut Vec<u8>| file[100] ^= 1, |file: &mut Vec<u8>| file.truncate(file.len() - 1), Vec::clear]
    {
        let archive = archive();
        write(&archive, 1, 0..200).await;
        let (objects, path) =
            (&archive.parts.storage.objects, archive.list(Partition(0)).await.unwrap().remove(0).path);
        let mut content = objects.get(&path).await.unwrap().bytes().await.unwrap().to_vec();
        damage(&mut content);
        objects.put(&path, content.into()).await.unwrap();
        let error = read(&archive, Bounds::all()).await.unwrap_err();
        assert!(matches!(&error, Error::Unreadable { file, .. } if *file == path.as_ref()), "{error}");
    }
}

#[tokio::test]
async fn the_index_tells_about_how_many_entries_there_are() {
    let archive = archive();
    write(&archive, 1, 0..10_000).await;
    let file = archive.list(Partition(0)).await.unwrap().remove(0);
    for (period, exact) in [(0..u64::MAX, 9_000_u64), (2_001..2_501, 1_000)] {
        let bounds = Bounds { keys: entry(700).key..entry(9_700).key, period };
        let estimated = estimate(&archive, file.clone(), &bounds).await.unwrap();
        assert!(estimated.abs_diff(exact) < exact / 20, "{estimated} for {exact}");
    }
}
