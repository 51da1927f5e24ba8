using System.Text;

namespace Loom.LowLevel;

/// <summary>
/// Builds the conditions for <c>TransactAsync</c>, as in <c>When(Conditions.ModRevision(key) == pair.ModRevision)</c>.
/// For a key that does not exist, the version, both revisions and the lease are 0, and every condition on its value
/// fails.
/// </summary>
public static class Conditions
{
    /// <summary>
    /// Starts a condition on a key's version, which is 1 at its creation, grows by one with each put, and is 0 if the
    /// key does not exist.
    /// </summary>
    public static CompareNumber Version(ReadOnlyMemory<byte> key) => new(KeyRange.Single(key), CompareTarget.Version);

    /// <summary>
    /// Starts a condition on the revision at which a key was created, which is 0 if the key does not exist.
    /// </summary>
    public static CompareNumber CreateRevision(ReadOnlyMemory<byte> key) =>
        new(KeyRange.Single(key), CompareTarget.Create);

    /// <summary>
    /// Starts a condition on the revision of a key's last change, which is 0 if the key does not exist.
    /// </summary>
    public static CompareNumber ModRevision(ReadOnlyMemory<byte> key) => new(KeyRange.Single(key), CompareTarget.Mod);

    /// <summary>Starts a condition on a key's lease, which is 0 if the key has none.</summary>
    public static CompareNumber Lease(ReadOnlyMemory<byte> key) => new(KeyRange.Single(key), CompareTarget.Lease);

    /// <summary>Starts a condition on a key's value.</summary>
    public static CompareValue Value(ReadOnlyMemory<byte> key) => new(KeyRange.Single(key));

    /// <summary>Starts a condition on the version of a key that is given as text (UTF-8).</summary>
    public static CompareNumber Version(string key) => Version(Encoding.UTF8.GetBytes(key));

    /// <summary>Starts a condition on the create revision of a key that is given as text (UTF-8).</summary>
    public static CompareNumber CreateRevision(string key) => CreateRevision(Encoding.UTF8.GetBytes(key));

    /// <summary>Starts a condition on the mod revision of a key that is given as text (UTF-8).</summary>
    public static CompareNumber ModRevision(string key) => ModRevision(Encoding.UTF8.GetBytes(key));

    /// <summary>Starts a condition on the lease of a key that is given as text (UTF-8).</summary>
    public static CompareNumber Lease(string key) => Lease(Encoding.UTF8.GetBytes(key));

    /// <summary>Starts a condition on the value of a key that is given as text (UTF-8).</summary>
    public static CompareValue Value(string key) => Value(Encoding.UTF8.GetBytes(key));

    /// <summary>
    /// Starts a condition that must hold for the version of each key in a range. An empty range counts as one key that
    /// does not exist.
    /// </summary>
    public static CompareNumber Version(KeyRange range) => new(range, CompareTarget.Version);

    /// <summary>Starts a condition that must hold for the create revision of each key in a range.</summary>
    public static CompareNumber CreateRevision(KeyRange range) => new(range, CompareTarget.Create);

    /// <summary>Starts a condition that must hold for the mod revision of each key in a range.</summary>
    public static CompareNumber ModRevision(KeyRange range) => new(range, CompareTarget.Mod);

    /// <summary>Starts a condition that must hold for the value of each key in a range.</summary>
    public static CompareValue Value(KeyRange range) => new(range);

    /// <summary>Creates the condition that a key exists.</summary>
    public static Compare Exists(ReadOnlyMemory<byte> key) => CreateRevision(key) > 0;

    /// <summary>Creates the condition that a key, given as text (UTF-8), exists.</summary>
    public static Compare Exists(string key) => CreateRevision(key) > 0;

    /// <summary>Creates the condition that a key does not exist.</summary>
    public static Compare Missing(ReadOnlyMemory<byte> key) => CreateRevision(key) == 0;

    /// <summary>Creates the condition that a key, given as text (UTF-8), does not exist.</summary>
    public static Compare Missing(string key) => CreateRevision(key) == 0;
}
