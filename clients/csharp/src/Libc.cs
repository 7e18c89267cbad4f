using System;
using System.ComponentModel;
using System.IO;
using System.Runtime.InteropServices;
using System.Text;

namespace Grapevine {
  /// <summary>The calls of Linux that .NET Standard lacks. Failures are IOExceptions.</summary>
  internal static class Libc {
    // From linux/stat.h. Unlike that of stat, this layout is the same on all processors.
    private const int StatusBytes = 256, UserOffset = 20, ModeOffset = 28;
    private const int WorkingFolder = -100, NoFollow = 0x100, TypeModeAndUser = 0xb;
    private const int TypeAndOthers = 0xf03f, Folder = 0x4000; // 0170077 and 0040000.
    private const int OwnFolder = 0x1c0, OwnFile = 0x180; // 0700 and 0600.
    private const int AlreadyExists = 17;

    public static uint User => geteuid();

    public static uint OwnerOf(string path) => BitConverter.ToUInt32(Status(path, 0), UserOffset);

    /// <summary>Whether it is no link, belongs to the user, and gives others no rights.</summary>
    public static bool IsPrivateFolder(string path) {
      var status = Status(path, NoFollow);
      return BitConverter.ToUInt32(status, UserOffset) == User
        && (BitConverter.ToUInt16(status, ModeOffset) & TypeAndOthers) == Folder;
    }

    /// <summary>Does nothing if the path exists.</summary>
    public static void CreatePrivateFolder(string path) {
      if (mkdir(Name(path), OwnFolder) != 0 && Marshal.GetLastWin32Error() != AlreadyExists)
        throw Failure(path);
    }

    public static void MakeFilePrivate(string path) {
      if (chmod(Name(path), OwnFile) != 0) throw Failure(path);
    }

    public static void Rename(string source, string target) {
      if (rename(Name(source), Name(target)) != 0) throw Failure(target);
    }

    private static byte[] Status(string path, int flags) {
      var status = new byte[StatusBytes];
      try {
        return statx(WorkingFolder, Name(path), flags, TypeModeAndUser, status) == 0 ? status
          : throw Failure(path);
      }
      catch (EntryPointNotFoundException error) {
        throw new IOException("the C library has no statx", error);
      }
    }

    private static byte[] Name(string path) => Encoding.UTF8.GetBytes(path + "\0");

    private static IOException Failure(string path) {
      var cause = new Win32Exception(Marshal.GetLastWin32Error());
      return new IOException($"{path}: {cause.Message}", cause);
    }

    [DllImport("libc")]
    private static extern uint geteuid();

    [DllImport("libc", SetLastError = true)]
    private static extern int statx(int folder, byte[] path, int flags, int mask, [Out] byte[] to);

    [DllImport("libc", SetLastError = true)]
    private static extern int mkdir(byte[] path, int mode);

    [DllImport("libc", SetLastError = true)]
    private static extern int chmod(byte[] path, int mode);

    [DllImport("libc", SetLastError = true)]
    private static extern int rename(byte[] source, byte[] target);
  }
}
