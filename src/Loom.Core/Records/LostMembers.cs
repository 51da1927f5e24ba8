using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Loom.Store.Records;

/// <summary>What a serializer would write and not read back. The next update of the record would erase it.</summary>
internal static class LostMembers
{
    public const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>
    /// A member that is only written does no harm if it is computed from the others. It may hold state if the type has
    /// a field that belongs to no other member.
    /// </summary>
    /// <param name="type">A class or struct.</param>
    /// <param name="onlyWritten">The members that the serializer writes and cannot set.</param>
    /// <param name="others">The members that it reads back, or that the type tells it to ignore.</param>
    /// <param name="fix">What the caller can do with this serializer.</param>
    /// <exception cref="NotSupportedException">A member may hold state.</exception>
    public static void Require(Type type, IReadOnlyList<string> onlyWritten, IEnumerable<string> others, string fix)
    {
        if (onlyWritten.Count == 0)
        {
            return;
        }

        string[] unread = [.. FieldsOf(type).Select(MemberOf).Except(others, StringComparer.OrdinalIgnoreCase)];
        if (unread.Length > 0)
        {
            string member = onlyWritten
                .Intersect(unread, StringComparer.OrdinalIgnoreCase)
                .FirstOrDefault(onlyWritten[0]);
            throw Refuse($"{type.Name}.{member} would be stored and not read back", fix);
        }
    }

    public static NotSupportedException Derived(Type declared, Type actual, string fix) =>
        Refuse(
            $"A value of the type {actual.Name} would be read back as {declared.Name}, without its own members",
            fix
        );

    public static NotSupportedException Refuse(string loss, string fix) => new($"{loss}. Nothing was applied. {fix}");

    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2075",
        Justification = "A field that was trimmed is only not checked."
    )]
    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2070",
        Justification = "A field that was trimmed is only not checked."
    )]
    public static List<FieldInfo> FieldsOf(Type type)
    {
        List<FieldInfo> fields = [];
        for (Type? own = type; own is not null; own = own.BaseType)
        {
            fields.AddRange(own.GetFields(Declared));
        }

        return fields;
    }

    /// <summary>The member that a field belongs to by its name: <c>_total</c>, <c>m_total</c>, or the compiler's <c>&lt;Total&gt;…</c>.</summary>
    private static string MemberOf(FieldInfo field) =>
        field.Name switch
        {
            ['<', .. string rest] => rest.Split('>')[0],
            ['m', '_', .. string rest] when !field.IsPublic => rest,
            string name => field.IsPublic ? name : name.TrimStart('_').TrimEnd('@'),
        };
}
