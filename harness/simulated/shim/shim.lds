/* One loadable segment at the address that the kernel crate calls CODE, without anything that would need a loader. */
ENTRY(shim_boot)
PHDRS { all PT_LOAD FLAGS(5); }
SECTIONS {
  . = 0x550000000000;
  .text : { KEEP(*(.text.boot)) *(.text .text.*) *(.rodata .rodata.*) *(.data.rel.ro .data.rel.ro.*) *(.got .got.*) } :all
  /DISCARD/ : { *(.data.DW.ref.*) *(.data.rel.local.DW.ref.*) }
  .data : { *(.data .data.*) *(.bss .bss.*) *(.tdata .tdata.* .tbss .tbss.*) } :all
  ASSERT(SIZEOF(.data) == 0, "the shim must not have writable or thread-local data")
  /DISCARD/ : { *(.eh_frame*) *(.gcc_except_table*) *(.note*) *(.comment*) }
}
