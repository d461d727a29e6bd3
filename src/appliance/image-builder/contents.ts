/** What an image takes from Debian. It depends on the release, so that an earlier image rebuilds to its measurement. */

export interface Contents {
  /** Of Debian's programs only these stay. Packages bring others along, such as passwd and perl. */
  readonly programs: readonly string[];
  /** What finds and checks the root, where the kernel has it as modules. */
  readonly earlyModules: readonly string[];
  /** Folders of modules. No server needs them, and a device that somebody plugs in would load them. */
  readonly unusedModules: readonly string[];
  /** The kernel writes to all, and programs to the last. */
  readonly consoles: string;
}

const words = (text: string): string[] => text.split(/\s+/);

const RELEASE_0_4: Contents = {
  programs: words('busybox chronyd dmsetup efibootmgr mcopy mke2fs mtools mtype tpm2'),
  earlyModules:
    words(`virtio_pci virtio_blk virtio_scsi sd_mod nvme ahci hv_storvsc megaraid_sas mpt3sas smartpqi
    crc32c_generic dm-verity erofs`),
  unusedModules: [],
  consoles: 'console=ttyS0',
};

const CURRENT: Contents = {
  programs: [...RELEASE_0_4.programs, ...words('e2fsck resize2fs resizepart setpriv sfdisk tune2fs')],
  earlyModules: [
    ...RELEASE_0_4.earlyModules,
    ...words('ata_piix aacraid hpsa mpi3mr mptsas vmd'),
    ...words('pci-hyperv vmw_pvscsi xen-blkfront'),
    ...words('ehci-pci xhci-pci uas usb-storage'),
  ],
  unusedModules: [
    'sound',
    'arch/x86/kvm',
    'fs/!(configfs|efivarfs|erofs|ext4|jbd2|mbcache.ko)',
    'net/{bluetooth,mac80211,netfilter,nfc,wireless}',
    'drivers/{bluetooth,comedi,firewire,gpu,hid,iio,isdn,media,staging,thunderbolt,video}',
    'drivers/net/{can,wireless,wwan}',
  ],
  consoles: 'console=tty0 console=ttyS0,115200',
};

export const contentsOf = (version: string): Contents => (version.startsWith('0.4.') ? RELEASE_0_4 : CURRENT);
