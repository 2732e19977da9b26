//! Runs a search of several processes on threads.

use std::io::{BufReader, Read, Write};
use std::thread;

use host::os::sockets::{self, LocalStream};
use search::Peers;

fn number(stream: &mut impl Read) -> usize {
    let mut bytes = [0; 8];
    stream.read_exact(&mut bytes).unwrap();
    usize::try_from(u64::from_le_bytes(bytes)).unwrap()
}

/// Encodes numbers as the processes send them.
pub fn words(numbers: &[usize]) -> Vec<u8> {
    numbers.iter().flat_map(|number| (*number as u64).to_le_bytes()).collect()
}

/// Passes on what processes send, as the program `dataflow` does.
fn pass_on(mut processes: Vec<LocalStream>) {
    let count = processes.len();
    for (me, process) in processes.iter_mut().enumerate() {
        process.write_all(&words(&[count, me])).unwrap();
    }
    let mut readers: Vec<_> = processes.iter().map(|p| BufReader::new(p.try_clone().unwrap())).collect();
    loop {
        let parcels = readers.iter_mut().map(|reader| -> Vec<Vec<u8>> {
            let parcels = 0..number(reader);
            let parcel = |_| {
                let mut parcel = vec![0; number(reader)];
                reader.read_exact(&mut parcel).unwrap();
                parcel
            };
            parcels.map(parcel).collect()
        });
        let parcels: Vec<_> = parcels.collect();
        if parcels.iter().all(Vec::is_empty) {
            return;
        }
        for (to, process) in processes.iter_mut().enumerate() {
            let mut answer = words(&[count]);
            for of_process in &parcels {
                let parcel = of_process.get(to).unwrap_or(&of_process[0]);
                answer.extend(words(&[parcel.len()]));
                answer.extend(parcel);
            }
            process.write_all(&answer).unwrap();
        }
    }
}

/// Runs a search in several processes, which are threads here. Returns the results of each.
pub fn in_processes<R: Send>(count: usize, search: impl Fn(usize, Peers) -> R + Sync) -> Vec<R> {
    let (ours, theirs): (Vec<_>, Vec<_>) = (0..count).map(|_| sockets::pair().unwrap()).unzip();
    thread::scope(|scope| {
        scope.spawn(|| pass_on(theirs));
        let search = &search;
        let spawn = |(number, socket)| scope.spawn(move || search(number, Peers::join(socket).unwrap()));
        let searches: Vec<_> = ours.into_iter().enumerate().map(spawn).collect();
        searches.into_iter().map(|search| search.join().unwrap()).collect()
    })
}
