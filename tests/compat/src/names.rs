//! Names the public items of every release. Type-checking it is the test, so the program `compat` need not link all labs.

#[macro_use]
mod api;
#[macro_use]
mod bea1229;
mod moved;

#[macro_use]
mod third {
    #[macro_use]
    mod api;
}

#[macro_use]
mod fourth {
    #[macro_use]
    mod api;
    mod traits;
}

mod fifth {
    mod api;
}

mod sixth {
    mod api;
}

mod seventh {
    mod api;
}
