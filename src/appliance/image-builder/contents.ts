/**
 * The Debian programs and kernel modules in an image. They are chosen per release, so that rebuilding an earlier
 * image gives the same measurement.
 */

export interface Contents {
  /** The only Debian programs to keep. Packages also install others, such as passwd and perl. */
  readonly programs: readonly string[];
  /** The kernel modules that the initrd needs to find and verify the root file system, unless they are built in. */
  readonly earlyModules: readonly string[];
  /** Folders of kernel modules to remove. No server needs them, and plugging in a device would load them. */
  readonly unusedModules: readonly string[];
  /** The kernel's `console=` arguments. The kernel writes to all consoles, and programs to the last one. */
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
