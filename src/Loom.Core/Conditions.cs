using System.Text;

namespace Loom.LowLevel;

/// <summary>
/// Writes the conditions for <c>TransactAsync</c>, as in <c>When(Conditions.ModRevision(key) == pair.ModRevision)</c>.
/// A key that does not exist has version, revisions and lease 0; it fails every condition on its value.
/// </summary>
public static class Conditions
{
    /// <summary>The version of a key: 1 at creation, plus one per put; 0 when it does not exist.</summary>
    public static CompareNumber Version(ReadOnlyMemory<byte> key) => new(KeyRange.Single(key), CompareTarget.Version);

    /// <summary>The revision at which a key was created; 0 when it does not exist.</summary>
    public static CompareNumber CreateRevision(ReadOnlyMemory<byte> key) =>
        new(KeyRange.Single(key), CompareTarget.Create);

    /// <summary>The revision of the last change of a key; 0 when it does not exist.</summary>
    public static CompareNumber ModRevision(ReadOnlyMemory<byte> key) => new(KeyRange.Single(key), CompareTarget.Mod);

    /// <summary>The lease of a key; 0 when none.</summary>
    public static CompareNumber Lease(ReadOnlyMemory<byte> key) => new(KeyRange.Single(key), CompareTarget.Lease);

    /// <summary>The value of a key.</summary>
    public static CompareValue Value(ReadOnlyMemory<byte> key) => new(KeyRange.Single(key));

    /// <summary>The version of a key (UTF-8).</summary>
    public static CompareNumber Version(string key) => Version(Encoding.UTF8.GetBytes(key));

    /// <summary>The create revision of a key (UTF-8).</summary>
    public static CompareNumber CreateRevision(string key) => CreateRevision(Encoding.UTF8.GetBytes(key));

    /// <summary>The mod revision of a key (UTF-8).</summary>
    public static CompareNumber ModRevision(string key) => ModRevision(Encoding.UTF8.GetBytes(key));

    /// <summary>The lease of a key (UTF-8).</summary>
    public static CompareNumber Lease(string key) => Lease(Encoding.UTF8.GetBytes(key));

    /// <summary>The value of a key (UTF-8).</summary>
    public static CompareValue Value(string key) => Value(Encoding.UTF8.GetBytes(key));

    /// <summary>
    /// The versions of all keys of a range: the condition must hold for each; an empty range counts as one key that
    /// does not exist.
    /// </summary>
    public static CompareNumber Version(KeyRange range) => new(range, CompareTarget.Version);

    /// <summary>The create revisions of all keys of a range.</summary>
    public static CompareNumber CreateRevision(KeyRange range) => new(range, CompareTarget.Create);

    /// <summary>The mod revisions of all keys of a range.</summary>
    public static CompareNumber ModRevision(KeyRange range) => new(range, CompareTarget.Mod);

    /// <summary>The values of all keys of a range.</summary>
    public static CompareValue Value(KeyRange range) => new(range);

    /// <summary>The key exists.</summary>
    public static Compare Exists(ReadOnlyMemory<byte> key) => CreateRevision(key) > 0;

    /// <summary>The key exists (UTF-8).</summary>
    public static Compare Exists(string key) => CreateRevision(key) > 0;

    /// <summary>The key does not exist.</summary>
    public static Compare Missing(ReadOnlyMemory<byte> key) => CreateRevision(key) == 0;

    /// <summary>The key does not exist (UTF-8).</summary>
    public static Compare Missing(string key) => CreateRevision(key) == 0;
}
