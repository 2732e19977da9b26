//! A writer of files in the format of bbolt, the database under etcd: sorted keys and values in buckets, each a B+ tree, written once.
//!
//! Source: go.etcd.io/bbolt, `page.go` and `meta.go`.

/// The first word of a meta page.
pub(crate) const MAGIC: u32 = 0xED0C_DAED;

/// The size of a page.
const PAGE: usize = 4096;

/// The size of the head of a page, and of each of its elements.
pub(crate) const HEAD: usize = 16;

pub(crate) const BRANCH: u16 = 0x01;
pub(crate) const LEAF: u16 = 0x02;
const META: u16 = 0x04;
const FREELIST: u16 = 0x10;

/// The mark of a leaf's element that is a bucket.
const BUCKET: u32 = 1;

/// The first page after both meta pages, which lists the free ones: none.
const FREELIST_PAGE: u64 = 2;

/// A bucket: its name, and its entries in the order of their keys.
pub(crate) type Bucket = (&'static str, Vec<(Vec<u8>, Vec<u8>)>);

/// Returns the content of a file with these buckets, which are in the order of their names.
pub(crate) fn file(buckets: &[Bucket]) -> Vec<u8> {
    // The meta pages are written last: they say where the root is.
    let mut file = File { bytes: vec![0; 2 * PAGE] };
    file.page(FREELIST, &[]);
    let roots: Vec<[u8; 16]> =
        buckets.iter().map(|(_, entries)| bucket(file.tree(0, entries.iter().map(pair)))).collect();
    let root =
        file.tree(BUCKET, buckets.iter().zip(&roots).map(|((name, _), root)| (name.as_bytes(), &root[..])));
    for number in 0..2 {
        file.meta(number, root);
    }
    file.bytes
}

fn pair((key, value): &(Vec<u8>, Vec<u8>)) -> (&[u8], &[u8]) {
    (key, value)
}

/// The value of a bucket: its root page, and a sequence that is not used.
fn bucket(root: u64) -> [u8; 16] {
    let mut value = [0; 16];
    value[..8].copy_from_slice(&root.to_le_bytes());
    value
}

struct File {
    bytes: Vec<u8>,
}

/// An element of a page: its fields before the place of its data, those after it, and the data.
struct Element {
    before: Vec<u8>,
    after: Vec<u8>,
    data: Vec<u8>,
}

impl Element {
    fn len(&self) -> usize {
        HEAD + self.data.len()
    }
}

fn size(data: &[u8]) -> [u8; 4] {
    u32::try_from(data.len()).expect("a request is smaller than four gigabytes").to_le_bytes()
}

impl File {
    /// Writes a tree with these entries and returns its root page.
    fn tree<'a>(&mut self, flags: u32, entries: impl Iterator<Item = (&'a [u8], &'a [u8])>) -> u64 {
        let elements = entries.map(|(key, value)| {
            let after = [size(key), size(value)].concat();
            (
                key.to_vec(),
                Element { before: flags.to_le_bytes().to_vec(), after, data: [key, value].concat() },
            )
        });
        let mut pages = self.level(LEAF, elements);
        while pages.len() > 1 {
            let elements = pages.into_iter().map(|(key, page)| {
                let after = [&size(&key)[..], &page.to_le_bytes()].concat();
                (key.clone(), Element { before: Vec::new(), after, data: key })
            });
            pages = self.level(BRANCH, elements);
        }
        pages.pop().map_or_else(|| self.page(LEAF, &[]), |(_, page)| page)
    }

    /// Writes one level of a tree and returns its pages with their first keys.
    fn level(
        &mut self,
        flags: u16,
        elements: impl Iterator<Item = (Vec<u8>, Element)>,
    ) -> Vec<(Vec<u8>, u64)> {
        let (mut pages, mut first, mut page, mut len) = (Vec::new(), Vec::new(), Vec::new(), HEAD);
        for (key, element) in elements {
            // With one long key on each page, a level would never be shorter than the one below.
            if page.len() > 1 && len + element.len() > PAGE {
                pages.push((std::mem::take(&mut first), self.page(flags, &page)));
                page.clear();
                len = HEAD;
            }
            if page.is_empty() {
                first = key;
            }
            len += element.len();
            page.push(element);
        }
        if !page.is_empty() {
            pages.push((first, self.page(flags, &page)));
        }
        pages
    }

    /// Writes a page, which is longer than others if an element is, and returns its number.
    fn page(&mut self, flags: u16, elements: &[Element]) -> u64 {
        let begin = self.bytes.len();
        let number = (begin / PAGE) as u64;
        let len = HEAD + elements.iter().map(Element::len).sum::<usize>();
        let pages = len.div_ceil(PAGE);
        let overflow = u32::try_from(pages - 1).expect("a request is smaller than four gigabytes");
        let count = u16::try_from(elements.len()).expect("a page has room for 256 elements");
        self.head(number, flags, count, overflow);
        // The place of an element's data is counted from the element itself.
        let mut place = HEAD * elements.len();
        for element in elements {
            self.bytes.extend(&element.before);
            self.bytes.extend(
                u32::try_from(place).expect("pages are short but for their last element").to_le_bytes(),
            );
            self.bytes.extend(&element.after);
            place = place - HEAD + element.data.len();
        }
        elements.iter().for_each(|element| self.bytes.extend(&element.data));
        self.bytes.resize(begin + pages * PAGE, 0);
        number
    }

    fn head(&mut self, number: u64, flags: u16, count: u16, overflow: u32) {
        self.bytes.extend(number.to_le_bytes());
        self.bytes.extend(flags.to_le_bytes());
        self.bytes.extend(count.to_le_bytes());
        self.bytes.extend(overflow.to_le_bytes());
    }

    /// Writes one of the two pages that describe the file.
    fn meta(&mut self, number: u64, root: u64) {
        let pages = (self.bytes.len() / PAGE) as u64;
        let page_size = u32::try_from(PAGE).expect("it is 4096");
        let mut meta = Vec::new();
        // A magic number, the version of the format, the size of a page, and no flags.
        [MAGIC, 2, page_size, 0].iter().for_each(|field: &u32| meta.extend(field.to_le_bytes()));
        // The root with its sequence, the free pages, the number of pages, and that of the transaction.
        [root, 0, FREELIST_PAGE, pages, number].iter().for_each(|field| meta.extend(field.to_le_bytes()));
        meta.extend(fnv(&meta).to_le_bytes());
        let mut page = Self { bytes: Vec::new() };
        page.head(number, META, 0, 0);
        page.bytes.extend(meta);
        let begin = if number == 0 { 0 } else { PAGE };
        self.bytes[begin..begin + page.bytes.len()].copy_from_slice(&page.bytes);
    }
}

/// The hash FNV-1a.
pub(crate) fn fnv(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xCBF2_9CE4_8422_2325, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01B3)
    })
}
