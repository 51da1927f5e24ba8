using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Loom.TestSupport;

/// <summary>What an editor shows for the properties of a public type.</summary>
public static partial class DocComments
{
    public static string Of(PropertyInfo property)
    {
        Type type = property.DeclaringType!;
        XElement? summary = XDocument
            .Load(Path.ChangeExtension(type.Assembly.Location, ".xml"))
            .Descendants("member")
            .FirstOrDefault(member => (string?)member.Attribute("name") == $"P:{type.FullName}.{property.Name}")
            ?.Element("summary");
        return Spaces().Replace(summary?.Value ?? "", " ").Trim();
    }

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
