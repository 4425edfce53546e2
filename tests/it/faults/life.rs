//! The life of an installation: customers and an operator do ordinary things in random order, and one oracle checks the
//! contract. It uses only the binary, its API and real servers.
//!
//! Each life prints its steps. `RECADERO_LIFE=17` repeats a seed, `0..50` runs many, and `Fail,Restore` runs these steps:
//! `RECADERO_LIFE=17 tests/run --all life`. A new feature adds a [`Step`], and what it promises to the [`oracle`].
//!
//! `tests/run --all life` runs fifty seeds, each with two processes, three customers and seven steps of an operator.
//! Each run ends with the checks of `tests/story`. Throughout, these rules must hold:
//!
//! - Each event arrives in order, or is lost in a way that `docs/operations/lost-events.md` lists.
//! - No sequence number is used for two events.
//! - Erased data stays erased.
//! - A log is complete unless it says otherwise. A program that follows the event log gets each event, or is told of a
//!   gap.
//! - Work continues without any further step by the operator.

mod archive;
#[path = "../../story/checks.rs"]
mod checks;
mod customers;
mod event_log;
mod mails;
mod operator;
mod oracle;
mod site;
mod story;

use std::panic::catch_unwind;
use std::sync::Mutex;

use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt as _, SeedableRng};

use self::Step::*;
use self::customers::Customers;
use self::event_log::Follower;
use self::site::Site;

const STEPS_PER_SEED: usize = 7;
const LIVES_AT_ONCE: usize = 6;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    /// One customer's receiver begins to fail, or works again.
    Fail,
    ChangeSetting,
    Replay,
    Erase,
    TogglePreset,
    ToggleArchive,
    /// A few seconds without the preset.
    RollBack,
    FailOver,
    FailOverWithLag,
    /// Redis restarts without its volume, which then returns.
    LoseVolume,
    /// The same while all processes restart too.
    RestartWithoutVolume,
    LoseRedis,
    BackUp,
    Restore,
    RestoreWhileRunning,
    RotateKeys,
    StopStorage,
    LetDaysPass,
    DeleteWorkspace,
    MoveArchive,
    ChangeRetention,
    /// The backlog limits are low for a while, and a backlog borrows memory across a restart.
    Borrow,
}

const OF_CUSTOMERS: [Step; 4] = [Fail, ChangeSetting, Replay, Erase];
const OF_THE_OPERATOR: [Step; 18] = [
    TogglePreset,
    ToggleArchive,
    RollBack,
    FailOver,
    FailOverWithLag,
    LoseVolume,
    RestartWithoutVolume,
    LoseRedis,
    BackUp,
    Restore,
    RestoreWhileRunning,
    RotateKeys,
    StopStorage,
    LetDaysPass,
    DeleteWorkspace,
    MoveArchive,
    ChangeRetention,
    Borrow,
];

struct Life {
    site: Site,
    customers: Customers,
    follower: Follower,
    backup: Option<operator::Backup>,
}

fn steps_of(seed: u64) -> Vec<Step> {
    let mut random = StdRng::seed_from_u64(seed);
    let mut steps = [OF_THE_OPERATOR; 2].concat();
    steps.shuffle(&mut random);
    steps[..STEPS_PER_SEED]
        .iter()
        .flat_map(|step| [OF_CUSTOMERS[random.random_range(0..OF_CUSTOMERS.len())], *step])
        .collect()
}

/// It begins with the preset and the archive.
async fn live(name: &str, steps: &[Step]) {
    println!("life {name}: {}", format!("{steps:?}").replace(['[', ' ', ']'], ""));
    let site = Site::start().await;
    let mut life =
        Life { customers: Customers::sign_up(&site).await, site, follower: Follower::default(), backup: None };
    for (number, step) in steps.iter().enumerate() {
        println!("life {name}, step {number}: {step:?}");
        life.publish().await;
        life.take(*step).await;
        life.publish().await;
        life.check_that_work_goes_on().await;
        life.follow(*step).await;
    }
    life.check_the_end().await;
    life.check_event_logs().await;
    life.check_what_is_said().await;
    life.check_mails();
    println!("life {name} has passed");
}

impl Life {
    async fn take(&mut self, step: Step) {
        match step {
            Fail => self.toggle_failures().await,
            ChangeSetting => self.change_setting().await,
            Replay => self.replay().await,
            Erase => self.erase().await,
            TogglePreset => self.toggle_preset().await,
            ToggleArchive => self.toggle_archive().await,
            RollBack => self.roll_back().await,
            FailOver => self.fail_over(false).await,
            FailOverWithLag => self.fail_over(true).await,
            LoseVolume => self.lose_volume().await,
            RestartWithoutVolume => self.restart_without_volume().await,
            LoseRedis => self.lose_redis().await,
            BackUp => self.back_up().await,
            Restore => self.restore(false).await,
            RestoreWhileRunning => self.restore(true).await,
            RotateKeys => self.rotate_keys().await,
            StopStorage => self.stop_storage().await,
            LetDaysPass => self.let_days_pass().await,
            DeleteWorkspace => self.delete_workspace().await,
            MoveArchive => self.move_archive().await,
            ChangeRetention => self.change_retention().await,
            Borrow => self.borrow_memory().await,
        }
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_short_life_keeps_the_contract() {
    live("0", &steps_of(0)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn automatic_recovery_outlasts_a_rollback() {
    live("with a rollback", &[Fail, RollBack]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_first_start_on_an_empty_redis_yields_to_the_real_data() {
    live("without a volume", &[RestartWithoutVolume]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn numbers_jump_when_a_replica_that_is_behind_takes_over() {
    live("with a lagging replica", &[FailOverWithLag]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_log_has_the_attempts_from_before_and_after_a_restore() {
    live("with a restore", &[Restore]).await;
}

#[ignore = "takes a quarter of an hour: run tests/run --all life"]
#[test]
fn many_lives_keep_the_contract() {
    let wanted = std::env::var("RECADERO_LIFE").unwrap_or_else(|_| "0..50".to_owned());
    let of_seed = |seed: u64| (seed.to_string(), steps_of(seed));
    let step =
        |name: &str| *OF_CUSTOMERS.iter().chain(&OF_THE_OPERATOR).find(|it| format!("{it:?}") == name).expect(name);
    let lives = match (wanted.split_once(".."), wanted.parse()) {
        (Some((first, end)), _) => (first.parse().unwrap()..end.parse().unwrap()).map(of_seed).collect(),
        (None, Ok(seed)) => vec![of_seed(seed)],
        (None, Err(_)) => vec![("as given".to_owned(), wanted.split(',').map(step).collect())],
    };
    let (lives, failed) = (Mutex::new(lives.into_iter()), Mutex::new(Vec::new()));
    let next = || lives.lock().unwrap().next();
    std::thread::scope(|scope| {
        for _ in 0..LIVES_AT_ONCE {
            scope.spawn(|| {
                while let Some((name, steps)) = next() {
                    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
                    if catch_unwind(|| runtime().block_on(Box::pin(live(&name, &steps)))).is_err() {
                        println!("life {name} has failed");
                        failed.lock().unwrap().push(name);
                    }
                }
            });
        }
    });
    assert_eq!(*failed.lock().unwrap(), [""; 0], "these lives have failed");
}
