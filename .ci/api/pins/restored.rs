//! Items of release e27ca50 that 25c5147 lacked and that were restored, and items of f21ed85 that the generator cannot pin
//! since they refer to an internal crate.

use std::fmt::Debug;

use squall_campaign::providers::{Branch, Inspection};

use crate::support::*;

pin! { squall_raftkv::kv::Store; let _: fn(&mut This, squall_raftkv::raft::Index) = This::relabel; }

pin! { squall_simulated_kernel::Change;
{ fn f(x: &This) { match x { This::Reset | This::Jump(..) | This::Rate(..) => {} }
  literal!(x, This::Jump { 0: i64 });
  literal!(x, This::Rate { 0: u64 }); } }
let _: fn(This) -> [u64; 2] = This::numbers;
{ fn f(x: This) -> impl AutoTraits + Clone + Copy + Debug + Eq + PartialEq { x } } }
pin! { squall_simulated_kernel::Record;
{ fn f(x: &This) { literal!(x, This { time: u64, thread: u32, number: u32, args: [u64; 3], result: i64 }); } }
{ fn f(x: This) -> impl AutoTraits + Clone + Copy + Debug + Default + Eq + PartialEq { x } } }
pin! { squall_campaign::providers::SimulationOptions;
{ fn f(x: &This) { fields!(x, This { branches: Vec<Branch>, names: Vec<String>, inspect: Option<Inspection> }); } }
{ fn f(x: This) -> impl AutoTraits + Clone + Debug + Default + PartialEq + serde::Serialize { x } }
{ fn f<'de>(x: This) -> impl serde::de::Deserialize<'de> where This: Default { x } } }
