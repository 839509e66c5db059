import { isSmokeJourney, testContainerJourneys } from './container-journeys.ts';

testContainerJourneys(isSmokeJourney);
