using System.Globalization;
using Loom.Core.Model;

namespace Loom;

/// <summary>Explains one error code, as <c>loom explain</c> and docs/reference/errors.md show it.</summary>
/// <param name="Code">The code.</param>
/// <param name="Title">What happened, in a few words.</param>
/// <param name="Cause">Why it happened, in whole sentences.</param>
/// <param name="Fix">What to do, in whole sentences.</param>
internal sealed record LoomError(LoomErrorCode Code, string Title, string Cause, string Fix)
{
    /// <summary>The explanation of each code, in the order of the numbers.</summary>
    public static IReadOnlyList<LoomError> All => ErrorTable.All;

    /// <summary>The code as messages show it, such as LOOM1007.</summary>
    public string Name => NameOf(Code);

    /// <summary>
    /// Returns the explanation of a code, or null for an unknown code, which may come from a newer version.
    /// </summary>
    public static LoomError? Find(LoomErrorCode code) => ErrorTable.Find(code);

    /// <summary>Returns a code as messages show it, such as LOOM1007.</summary>
    public static string NameOf(LoomErrorCode code) => "LOOM" + ((int)code).ToString(CultureInfo.InvariantCulture);
}
