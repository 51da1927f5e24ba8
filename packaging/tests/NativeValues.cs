// The native program of test_nuget.py. It tries the common types with a JsonSerializerContext.
using Loom.Core.Tests.Values;

CommonTypes.OfContext context = new();
try
{
    _ = context.Of<CommonTypes.Box<string>>().Serialize(new("a"));
}
catch (NotSupportedException refusal)
{
    Console.WriteLine(refusal.Message);
    return 1;
}

int unexpected = 0;
foreach (CommonTypes.Case common in CommonTypes.All)
{
    string result = common.Try(context);
    Console.WriteLine($"{common.Name}: {result}");
    if (result != common.WithContext)
    {
        unexpected++;
    }
}

Console.WriteLine($"{CommonTypes.All.Count} values, {unexpected} unexpected");
return unexpected == 0 ? 0 : 1;
