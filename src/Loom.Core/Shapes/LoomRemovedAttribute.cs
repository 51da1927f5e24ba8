using System.Reflection;

namespace Loom;

/// <summary>
/// Declares that a stored class no longer has a member, or an enum a value, or a base class a derived type. Without it, Loom
/// cannot tell a removal from a rename, and refuses a class that also has a newer member with
/// <see cref="LoomErrorCode.ShapeMismatch"/>. A class that only lacks members may pass as an earlier version of itself.
/// </summary>
/// <remarks>
/// The attribute deletes nothing unless you set <see cref="Erase"/>. Writes keep the stored values of a removed member, so a rollback
/// finds them. A record loses them only if the place of one is uncertain, as in a changed element of a list. A record that holds a
/// removed value of an enum, or a removed type, can no longer be read.
/// </remarks>
/// <param name="names">The names as they are stored, which the error message gives.</param>
[AttributeUsage(
    AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Enum | AttributeTargets.Interface,
    AllowMultiple = true
)]
public sealed class LoomRemovedAttribute(params string[] names) : Attribute
{
    /// <summary>The stored names of what was removed.</summary>
    public IReadOnlyList<string> Names { get; } = names;

    /// <summary>
    /// Whether each write of a record drops the stored values of these members. The default is false. To drop them from all records,
    /// also call <c>UpdateInStepsAsync(record =&gt; record, LoomUpdate.Idempotent)</c>. A rollback then reads their defaults. History and backups still have them.
    /// </summary>
    public bool Erase { get; set; }

    internal static string[] ErasedBy(Type type) =>
        [
            .. type.GetCustomAttributes<LoomRemovedAttribute>(inherit: true)
                .Where(one => one.Erase)
                .SelectMany(one => one.Names),
        ];

    internal static string[] NamesOf(Type type) =>
        [.. type.GetCustomAttributes<LoomRemovedAttribute>(inherit: true).SelectMany(one => one.Names)];
}
